package bench

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
)

// request is one request in its bytes, sent again and again. Its key differs each time: the digits
// are raised in place.
type request struct {
	bytes  []byte
	digits []byte // within bytes; nil without a key
	took   times
}

// A key's number keeps its length: a run has no time to reach the next digit.
const firstNumber = "100000000000"

func pushRequest(o Options, stack string, connection int) *request {
	return newRequest(o, "POST", "/v1/stacks/"+stack+"/push", fmt.Sprintf("%s-%d", stack, connection),
		bytes.Repeat([]byte("x"), o.ValueBytes))
}

func popRequest(o Options, stack string, connection int) *request {
	return newRequest(o, "POST", "/v1/stacks/"+stack+"/pop",
		fmt.Sprintf("%s-%d-pop", stack, connection), nil)
}

func newRequest(o Options, method, path, key string, body []byte) *request {
	var b bytes.Buffer
	fmt.Fprintf(&b, "%s %s HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\nDrystone-Timeout: %v\r\n",
		method, path, o.Endpoints[0], len(body), o.Timeout)
	if o.Token != "" {
		fmt.Fprintf(&b, "Authorization: Bearer %s\r\n", o.Token)
	}
	r := &request{}
	at := 0
	if o.Keyed && key != "" {
		fmt.Fprintf(&b, "Idempotency-Key: %s-", key)
		at = b.Len()
		b.WriteString(firstNumber + "\r\n")
	}
	b.WriteString("\r\n")
	b.Write(body)
	r.bytes = b.Bytes()
	if at > 0 {
		r.digits = r.bytes[at:][:len(firstNumber)]
	}
	return r
}

// next is the request with the next key.
func (r *request) next() []byte {
	for i := len(r.digits) - 1; i >= 0; i-- {
		if r.digits[i]++; r.digits[i] <= '9' {
			break
		}
		r.digits[i] = '0'
	}
	return r.bytes
}

// replies reads what a node answers.
type replies struct{ from *bufio.Reader }

func newReplies(c net.Conn) replies { return replies{bufio.NewReader(c)} }

var errReply = errors.New("the response is not from a drystone node")

// next reads one reply. Its code is "" when the request was applied.
func (r replies) next() (code string, err error) {
	line, err := r.from.ReadSlice('\n') // HTTP/1.1 200 OK
	if err != nil {
		return "", err
	}
	if len(line) < len("HTTP/1.1 200") {
		return "", errReply
	}
	status, err := strconv.Atoi(string(line[9:12]))
	if err != nil {
		return "", errReply
	}
	length := -1
	for {
		if line, err = r.from.ReadSlice('\n'); err != nil {
			return "", err
		}
		name, value, found := bytes.Cut(line, []byte(":"))
		if !found {
			break // the empty line
		}
		if len(name) == len("Content-Length") && bytes.EqualFold(name, []byte("Content-Length")) {
			if length, err = strconv.Atoi(string(bytes.TrimSpace(value))); err != nil {
				return "", errReply
			}
		}
	}
	if length < 0 {
		return "", errReply
	}
	if status < 300 {
		_, err = r.from.Discard(length)
		return "", err
	}
	body, err := io.ReadAll(io.LimitReader(r.from, int64(length)))
	if err != nil {
		return "", err
	}
	var problem struct{ Code string }
	if json.Unmarshal(body, &problem) != nil || problem.Code == "" {
		return "status_" + strconv.Itoa(status), nil
	}
	return problem.Code, nil
}
