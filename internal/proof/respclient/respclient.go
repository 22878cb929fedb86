// Package respclient is a client of the Redis protocol for tests. It never retries, and keeps the
// type of each reply. It trusts the server.
package respclient

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// Reply is a value of RESP2 or RESP3.
type Reply struct {
	Kind     byte   // its first byte, such as '+', '-', ':', '$' or '*'
	Text     string // the value, unless the reply is an aggregate
	Null     bool
	Elements []Reply // an aggregate's elements; in a map, keys and values alternate
}

// String returns the reply on one line, with its types: +OK, :1, "text", [:1 :2], or $nil.
func (r Reply) String() string {
	switch {
	case r.Null:
		return string(r.Kind) + "nil"
	case r.Kind == '$':
		return strconv.Quote(r.Text)
	case r.Kind == '*':
		return fmt.Sprint(r.Elements)
	case r.Kind == '%' || r.Kind == '~' || r.Kind == '>':
		return string(r.Kind) + fmt.Sprint(r.Elements)
	}
	return string(r.Kind) + r.Text
}

// ErrorCode returns the first word of an error, or "" for any other reply.
func (r Reply) ErrorCode() string {
	if r.Kind != '-' {
		return ""
	}
	code, _, _ := strings.Cut(r.Text, " ")
	return code
}

// Texts returns the Text of each element of an array. For a null reply it returns nil, and for any
// other reply a slice with that reply's Text.
func (r Reply) Texts() (all []string) {
	if !r.Null && r.Kind != '*' {
		return []string{r.Text}
	}
	for _, element := range r.Elements {
		all = append(all, element.Text)
	}
	return all
}

// Conn is a connection. One goroutine may send while another one receives.
type Conn struct {
	net.Conn
	in *bufio.Reader
}

// New returns a Conn that uses c.
func New(c net.Conn) *Conn { return &Conn{c, bufio.NewReader(c)} }

// Dial connects to an address without TLS. All later reads and writes must end within timeout.
func Dial(address string, timeout time.Duration) (*Conn, error) {
	c, err := net.DialTimeout("tcp", address, timeout)
	if err != nil {
		return nil, err
	}
	return New(c), c.SetDeadline(time.Now().Add(timeout))
}

// Encode returns commands as a client sends them.
func Encode(commands ...[]string) (encoded []byte) {
	for _, command := range commands {
		encoded = fmt.Appendf(encoded, "*%d\r\n", len(command))
		for _, argument := range command {
			encoded = fmt.Appendf(encoded, "$%d\r\n%s\r\n", len(argument), argument)
		}
	}
	return encoded
}

// Send sends commands in one write.
func (c *Conn) Send(commands ...[]string) error {
	_, err := c.Write(Encode(commands...))
	return err
}

// Do sends a command, and returns the next reply.
func (c *Conn) Do(command ...string) (Reply, error) {
	if err := c.Send(command); err != nil {
		return Reply{}, err
	}
	return c.Receive()
}

// Receive returns the next reply. A Redis error reply is returned as a Reply, with a nil error.
func (c *Conn) Receive() (Reply, error) {
	line, err := c.in.ReadString('\n')
	if err != nil {
		return Reply{}, err
	}
	text, complete := strings.CutSuffix(line[1:], "\r\n")
	r := Reply{Kind: line[0], Null: line[0] == '_'}
	length, err := strconv.Atoi(text)
	switch {
	case complete && strings.IndexByte("+-:_,", r.Kind) >= 0:
		r.Text = text
	case !complete || err != nil || strings.IndexByte("$=*~%>", r.Kind) < 0:
		return r, fmt.Errorf("%q does not begin a reply", line)
	case length < 0:
		r.Null = true
	case r.Kind == '$' || r.Kind == '=':
		content := make([]byte, length+len("\r\n"))
		_, err := io.ReadFull(c.in, content)
		r.Text = string(content[:length])
		return r, err
	case r.Kind == '%':
		return c.receiveElements(r, 2*length)
	default:
		return c.receiveElements(r, length)
	}
	return r, nil
}

func (c *Conn) receiveElements(r Reply, count int) (Reply, error) {
	for range count {
		element, err := c.Receive()
		if err != nil {
			return r, err
		}
		r.Elements = append(r.Elements, element)
	}
	return r, nil
}
