package client

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"net/url"
	"unicode/utf8"
)

// maxNameBytes is the maximum length of the name of a stack or a key.
const maxNameBytes = 512

// End is an end of a stack. The zero value is the top.
type End string

// The ends of a stack.
const (
	Top    End = "top"
	Bottom End = "bottom"
)

// PushOptions are the options of Push.
type PushOptions struct {
	WriteOptions
	End       End
	MustExist bool // fail with ErrNoSuchStack instead of creating the stack
	// Group and GroupConcurrency apply to each value: see EnqueueOptions. A group excludes Bottom.
	Group            string
	GroupConcurrency int
}

// Pushed is the result of Push.
type Pushed struct {
	Meta
	Size   uint64 // the number of items after the push
	Parked uint64 `json:",omitempty"` // after a push with a group: see Stack.Parked
}

// Push pushes values onto one end of a stack, in order, so the last value is popped first at that
// end. A value may be any bytes. Push creates the stack unless o.MustExist is set.
func (c *Client) Push(ctx context.Context, stack string, values [][]byte, o PushOptions) (
	Pushed, error,
) {
	if err := checkGroup(o.Group, o.GroupConcurrency); err != nil {
		return Pushed{}, err
	}
	k := call{method: http.MethodPost, path: stackPath(stack) + "/push", query: url.Values{}}
	if o.MustExist {
		k.query.Set("create", "false")
	}
	if len(values) == 1 && (o.End == "" || o.End == Top) && o.Group == "" {
		k.body, k.contentType = values[0], bytesType
	} else {
		job := jobFields{}.withGroup(o.Group, o.GroupConcurrency)
		k.body, k.contentType = pushBody(values, o.End, job), "application/json"
		k.requiresType = true
	}
	var out Pushed
	meta, err := c.write(ctx, k, o.WriteOptions, &out)
	out.Meta = meta
	return out, err
}

// jsonPush returns the call of a push with a JSON body.
func jsonPush(stack string, values [][]byte, o PushOptions, job jobFields) call {
	k := call{
		method: http.MethodPost, path: stackPath(stack) + "/push", contentType: "application/json",
		body:         pushBody(values, o.End, job.withGroup(o.Group, o.GroupConcurrency)),
		requiresType: true,
	}
	if o.MustExist {
		k.query = url.Values{"create": {"false"}}
	}
	return k
}

func pushBody(values [][]byte, end End, job jobFields) []byte {
	body := struct {
		Values   []string `json:"values"`
		End      End      `json:"end,omitempty"` // hides the field of jobFields
		Encoding string   `json:"encoding,omitempty"`
		jobFields
	}{Values: make([]string, len(values)), End: end, jobFields: job}
	size, valid := 0, true
	for i, v := range values {
		body.Values[i] = string(v)
		size += base64.StdEncoding.EncodedLen(len(v))
		valid = valid && utf8.Valid(v)
	}
	text := marshal(body)
	if valid && len(text) <= size {
		return text
	}
	body.Encoding = "base64"
	for i, v := range values {
		body.Values[i] = base64.StdEncoding.EncodeToString(v)
	}
	// In JSON text, a control character takes up to six bytes.
	if encoded := marshal(body); !valid || len(encoded) < len(text) {
		return encoded
	}
	return text
}

// Created is the result of CreateStack.
type Created struct {
	Meta
	Created bool   // false: the stack existed, and was not changed
	Size    uint64 // the number of items
}

// CreateStack creates an empty stack. An existing stack is not changed.
func (c *Client) CreateStack(ctx context.Context, stack string, o WriteOptions) (Created, error) {
	var out Created
	k := call{method: http.MethodPut, path: stackPath(stack)}
	meta, err := c.write(ctx, k, o, &out)
	out.Meta, out.Created = meta, meta.status == http.StatusCreated
	return out, err
}

// DeleteStack deletes a stack and its items. For a dead-letter stack, these include the delayed
// dead letters of pending jobs: see Jobs.EnqueueWhen. To spare those, use Pop or CancelJob.
func (c *Client) DeleteStack(ctx context.Context, stack string, o WriteOptions) (Meta, error) {
	return c.write(ctx, call{method: http.MethodDelete, path: stackPath(stack)}, o, nil)
}

func postJSON(path string, body any) call {
	return call{
		method: http.MethodPost, path: path, contentType: "application/json", body: marshal(body),
	}
}

func marshal(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic("client: a request cannot be encoded: " + err.Error())
	}
	return b.Bytes()
}
