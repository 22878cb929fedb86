package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// ExportOptions are the options of Export. An object must match each field that is set.
type ExportOptions struct {
	Prefix   string // a prefix of the object's name
	Name     string // the whole name
	Type     string // key, stack, decision, hash, set, zset or stream
	Database *int   // the Redis database, from 0 to 15

	// OnlyWaiting leaves out the reserved, delayed and parked jobs of each stack. The remaining items
	// are the values that Items lists. A node of release 0.15 refuses this option.
	OnlyWaiting bool
	// AbsoluteTimes adds the wall-clock time at which each TTL and delay ends, so that Import does
	// not start them again.
	AbsoluteTimes bool
	// OmitDetails leaves out the pauses, limits and kept names of stacks, the errors and unique names
	// of jobs, and the counts of streams without consumer groups. Set it only for a release that
	// cannot import them.
	OmitDetails bool
	// Details has no effect.
	//
	// Deprecated: An export has the details unless OmitDetails is set.
	Details bool
}

func (o *ExportOptions) query() url.Values {
	q := url.Values{"prefix": {o.Prefix}}
	if o.Name != "" {
		q.Set("name", o.Name)
	}
	if o.Type != "" {
		q.Set("type", o.Type)
	}
	if o.Database != nil {
		q.Set("db", strconv.Itoa(*o.Database))
	}
	if o.OnlyWaiting {
		q.Set("only_waiting", "true")
	}
	if o.AbsoluteTimes {
		q.Set("absolute_times", "true")
	}
	q.Set("details", strconv.FormatBool(!o.OmitDetails)) // the default of release 0.15 is false
	return q
}

const (
	// exportEnd ends the last line of an export, and no other line.
	exportEnd = `,"end":true}` + "\n"
	// exportStallTimeout is how long a node may send nothing in the middle of an export.
	exportStallTimeout = 30 * time.Second
)

// Export writes the data of all types and databases to w as JSON lines, in constant memory. They
// show one moment, with every write that was acknowledged before the call, and only names within
// the token's prefix. docs/reference/export.md describes the format.
//
// Options.Timeout limits the wait for a node that starts the export, and only ctx limits the
// transfer. The node ends it if w takes no bytes for 30 seconds. An export that is cut short is not
// retried, because w has its beginning: the error has CodeNoAnswer, or CodeCancelled if ctx has
// ended. An error of w is returned as it is.
func (c *Client) Export(ctx context.Context, w io.Writer, o ExportOptions) (Meta, error) {
	r, failure := c.do(ctx, call{
		method: http.MethodGet, path: "/v1/export", query: o.query(), streams: true,
	})
	if failure != nil {
		return Meta{}, failure
	}
	defer r.stream.Close()
	defer context.AfterFunc(ctx, r.stream.abort)()
	stall := time.AfterFunc(exportStallTimeout, r.stream.abort)
	buffer, tail, received := make([]byte, 64<<10), "", int64(0)
	for {
		n, err := r.stream.Read(buffer)
		if stall.Stop(); n > 0 {
			if _, err := w.Write(buffer[:n]); err != nil {
				return Meta{}, err
			}
		}
		tail += string(buffer[max(0, n-len(exportEnd)):n])
		tail, received = tail[max(0, len(tail)-len(exportEnd)):], received+int64(n)
		switch {
		case err == nil:
			stall.Reset(exportStallTimeout)
		case tail == exportEnd:
			return r.Meta, nil
		default:
			return Meta{}, exportCutError(ctx, r.Endpoint, received)
		}
	}
}

func exportCutError(ctx context.Context, endpoint string, received int64) *Error {
	e := &Error{
		Code: CodeNoAnswer, Title: "Incomplete export", Outcome: OutcomeNotApplied, RetrySafe: true,
		Endpoint: endpoint, cause: ctx.Err(),
		Detail: fmt.Sprintf("The export from %s was cut short after %d bytes.", endpoint, received),
		Next:   "Discard the output, and export again.",
	}
	if e.cause != nil {
		e.Code = CodeCancelled
	} else {
		e.Next += " A node ends an export if it stops, if its memory becomes full, if the token is " +
			"revoked, or if the output is not read for 30 s."
	}
	return e
}

// responseStream is a response body that stays open after its attempt has ended.
type responseStream struct {
	io.ReadCloser
	abort  func()      // interrupts a Read
	detach func() bool // after this, the end of the attempt no longer calls abort
}

func (s *responseStream) Close() error {
	defer s.abort()
	return s.ReadCloser.Close()
}

// roundTrip sends a request. If the call streams, the body of the response is a *responseStream.
func (c *Client) roundTrip(r *http.Request, a *attempt) (*http.Response, error) {
	if !a.call.streams {
		return c.httpFor(a.endpoint).Do(r)
	}
	ctx, abort := context.WithCancel(context.WithoutCancel(r.Context()))
	detach := context.AfterFunc(r.Context(), abort)
	response, err := c.httpFor(a.endpoint).Do(r.WithContext(ctx))
	if err != nil {
		return nil, cmp.Or(r.Context().Err(), err)
	}
	response.Body = &responseStream{response.Body, abort, detach}
	return response, nil
}
