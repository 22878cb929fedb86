package client

import (
	"bytes"
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
)

// CallOptions are the options of a Caller.
type CallOptions struct {
	WriteOptions
	ReadOptions
	Meta *Meta // if not nil, receives the metadata of each reply
	// Waits declares that the operation may block. If the context is cancelled, the client then fences
	// the write even under the caller's own Key or Seq, which cannot be used again afterwards.
	Waits bool
}

// Caller calls operations by name, with the same options each time. It reaches every operation of a
// cluster, including those for which Client has no method.
//
// An operation's name is its path after /v1/, such as "stacks/jobs/size", with names in the path
// percent-encoded. in is encoded as JSON, and the reply is decoded into out; either may be nil.
// Applications encode durations as strings, so use Duration for those fields. An input with a
// string that is not valid UTF-8 is rejected before it is sent.
//
// An operation may block until it is ready. The call then waits until the deadline of its context,
// or for Options.Timeout if there is none, and fails with ErrNotReady. If the context of a write is
// cancelled, the client fences the write: see "Timeouts and backoff" in the package documentation.
type Caller struct {
	client  *Client
	options CallOptions
}

// Once returns options with an idempotency key: a write is executed once, however often it is
// called with this key within Client.Retention.
func Once(key string) CallOptions { return CallOptions{WriteOptions: WriteOptions{Key: key}} }

// With returns a Caller that uses o for every call.
func (c *Client) With(o CallOptions) Caller { return Caller{c, o} }

// Write calls a write operation by name, with default options. See Caller.
func (c *Client) Write(ctx context.Context, operation string, in, out any) error {
	return c.With(CallOptions{}).Write(ctx, operation, in, out)
}

// Read calls a read-only operation by name, with default options. See Caller.
func (c *Client) Read(ctx context.Context, operation string, in, out any) error {
	return c.With(CallOptions{}).Read(ctx, operation, in, out)
}

// Write calls a write operation by name, with the session's next sequence number. See Caller.
func (s *Session) Write(ctx context.Context, operation string, in, out any) error {
	o := CallOptions{WriteOptions: WriteOptions{Session: s}}
	return s.client.With(o).Write(ctx, operation, in, out)
}

// Read calls a read-only operation by name, with default options. See Caller.
func (s *Session) Read(ctx context.Context, operation string, in, out any) error {
	return s.client.Read(ctx, operation, in, out)
}

// Write calls a write operation, with POST. Errors are of type *Error.
func (c Caller) Write(ctx context.Context, operation string, in, out any) error {
	k, unfit := named(http.MethodPost, operation, in)
	if unfit != nil {
		return unfit
	}
	k.blocks = c.options.Waits
	meta, err := c.client.write(ctx, k, c.options.WriteOptions, out)
	return c.told(meta, err)
}

// Read calls a read-only operation, with GET, or with POST if in is not nil. The node rejects the
// call if the operation is a write. Errors are of type *Error.
func (c Caller) Read(ctx context.Context, operation string, in, out any) error {
	method := http.MethodGet
	if in != nil {
		method = http.MethodPost
	}
	k, unfit := named(method, operation, in)
	if unfit != nil {
		return unfit
	}
	k.query = url.Values{}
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
	k = call{method: method, path: "/v1/" + operation, byName: true}
	if in == nil {
		return k, nil
	}
	var text bytes.Buffer
	err := jsonvalue.WriteStandard(&text, in)
	text.WriteByte('\n')
	if err == nil {
		err = checkStrings(text.Bytes(), in)
	}
	if err != nil {
		return k, &Error{
			Code: codeBadRequest, Title: "Invalid request", Outcome: OutcomeNotApplied,
			Detail: "The input of " + operation + " cannot be sent: " + err.Error() + ".", RetrySafe: true,
			Next: "Fix the input, or its type.",
		}
	}
	k.body, k.contentType = text.Bytes(), "application/json"
	return k, nil
}

// Duration is a time.Duration that is encoded in JSON as a string such as "1m30s". The operations
// of applications take and return durations in this form.
type Duration time.Duration

// MarshalText formats d like time.Duration.String.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText parses text with time.ParseDuration.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	*d = Duration(parsed)
	return err
}
