package client

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"net/url"
	"time"
)

// CallOptions are those of a Caller.
type CallOptions struct {
	WriteOptions
	ReadOptions
	Meta *Meta // gets what each reply tells beside its content; nil: nobody wants it
	// Waits says that the operation may wait. If the context is cancelled, such a write is fenced even
	// under a Key or Seq of the caller, which cannot be used again then.
	Waits bool
}

// Caller calls operations by name, with the same options each time. It has all that a cluster
// offers, also what has no method here.
//
// An operation is named by its path behind /v1/, as in "stacks/jobs/size"; a name within the path
// is percent-encoded. in is sent as JSON, and the reply is decoded into out as JSON is; either may
// be nil. Applications have durations as texts, so their fields are of type Duration here. An
// input with a string that is not UTF-8 is refused before it is sent.
//
// An operation may wait until there is something for it. Then the call waits as long as its context
// allows, or Options.Timeout if that has no deadline, and ends with ErrNotReady. If the context of
// a write is cancelled, the client fences it: see Time in the package's documentation.
type Caller struct {
	client  *Client
	options CallOptions
}

// Once returns the options of a write that is done once, however often it is called with this key.
func Once(key string) CallOptions { return CallOptions{WriteOptions: WriteOptions{Key: key}} }

// With returns a Caller with options.
func (c *Client) With(o CallOptions) Caller { return Caller{c, o} }

// Write calls an operation that changes something, by its name: see Caller.
func (c *Client) Write(ctx context.Context, operation string, in, out any) error {
	return c.With(CallOptions{}).Write(ctx, operation, in, out)
}

// Read calls an operation that changes nothing, by its name: see Caller.
func (c *Client) Read(ctx context.Context, operation string, in, out any) error {
	return c.With(CallOptions{}).Read(ctx, operation, in, out)
}

// Write calls an operation as the next write of the session, by its name: see Caller.
func (s *Session) Write(ctx context.Context, operation string, in, out any) error {
	o := CallOptions{WriteOptions: WriteOptions{Session: s}}
	return s.client.With(o).Write(ctx, operation, in, out)
}

// Read calls an operation that changes nothing, by its name: see Caller.
func (s *Session) Read(ctx context.Context, operation string, in, out any) error {
	return s.client.Read(ctx, operation, in, out)
}

// Write calls an operation that changes something: by POST.
func (c Caller) Write(ctx context.Context, operation string, in, out any) error {
	k, unfit := named(http.MethodPost, operation, in)
	if unfit != nil {
		return unfit
	}
	k.blocks = c.options.Waits
	meta, err := c.client.write(ctx, k, c.options.WriteOptions, out)
	return c.told(meta, err)
}

// Read calls an operation that changes nothing: by GET, or by POST when there is an in. It is
// refused for one that does change something.
func (c Caller) Read(ctx context.Context, operation string, in, out any) error {
	method := http.MethodGet
	if in != nil {
		method = http.MethodPost
	}
	k, unfit := named(method, operation, in)
	if unfit != nil {
		return unfit
	}
	if k = c.options.ReadOptions.read(k); in != nil && !c.options.Stale {
		// A node refuses that for an operation that changes something. It would be done again with each
		// repeat.
		k.query.Set("consistency", "linearizable")
	}
	meta, err := c.client.send(ctx, k, out)
	return c.told(meta, err)
}

func (c Caller) told(meta Meta, err error) error {
	if c.options.Meta != nil {
		*c.options.Meta = meta
	}
	return err
}

// named returns the call of an operation. The error says why in cannot be sent.
func named(method, operation string, in any) (k call, unfit error) {
	k = call{method: method, path: "/v1/" + operation, query: url.Values{}, byName: true}
	if in == nil {
		return k, nil
	}
	var text bytes.Buffer
	e := json.NewEncoder(&text)
	e.SetEscapeHTML(false)
	err := e.Encode(in)
	if err == nil {
		err = checkStrings(text.Bytes(), in)
	}
	if err != nil {
		return k, &Error{
			Code: codeBadRequest, Title: "The request makes no sense", Outcome: OutcomeNotApplied,
			Detail: "The input of " + operation + " cannot be sent: " + err.Error() + ".", RetrySafe: true,
			Next: "Fix the input, or its type.",
		}
	}
	k.body, k.contentType = text.Bytes(), "application/json"
	return k, nil
}

// Duration is a time.Duration that is a text in JSON, such as "1m30s", as operations of
// applications take and return it.
type Duration time.Duration

// MarshalText writes it as time.Duration.String does.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText reads what time.ParseDuration does.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}
