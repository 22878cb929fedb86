package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// WatchOptions are the options of Watch.
type WatchOptions struct {
	Prefix string // only keys that begin with this
	// After is the ID of the last event that you know, or the Revision that you have read. "": events
	// begin with what changes after the call has reached a node.
	After string
}

// The values of Event.Type.
const (
	EventPut    = "put"
	EventDelete = "delete"
	EventExpire = "expire"
)

// Event is a change of a key.
type Event struct {
	ID       string // for WatchOptions.After
	Type     string
	Key      string
	Value    []byte // after a put
	Revision string // that the change has made
}

// watchSilence is after how long without a sign of life another node is asked. Nodes give one every
// 15 seconds.
const watchSilence = 40 * time.Second

// Watch tells each change of a key once, in their order. When a node fails, it goes on at another
// one: at once, or after 40 seconds if the node only falls silent. It ends with an error: that of
// the context; one that says that no node answers, after which you can go on from the last event;
// or ErrCompacted, if no node knows all events since After.
func (c *Client) Watch(ctx context.Context, o WatchOptions) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		w := watch{client: c, prefix: o.Prefix, last: strings.TrimPrefix(o.After, "r"), yield: yield}
		for pause := firstPause; ; pause = min(2*pause, lastPause) {
			// This read finds a node that is well.
			one := url.Values{"limit": {"1"}}
			meta, err := c.read(ctx, "/v1/kv", one, ReadOptions{}, nil)
			if e := new(Error); w.heard && ctx.Err() != nil && errors.As(err, &e) && e.Status == 0 {
				e.Detail, e.Next = "The watch has ended with its context.", "Go on after the last event."
			}
			if err != nil {
				yield(Event{}, err)
				return
			}
			refused := w.listen(ctx, meta.Endpoint)
			for _, other := range c.Endpoints() {
				if refused == nil || refused.Code != codeCompacted {
					break
				}
				if other != meta.Endpoint && w.listen(ctx, other) == nil {
					refused = nil
				}
			}
			switch {
			case w.left:
				return
			case refused != nil && refused.final():
				yield(Event{}, refused)
				return
			case refused == nil:
				pause = firstPause
			}
			rest(ctx, 0, pause)
		}
	}
}

// watch is a call of Watch.
type watch struct {
	client *Client
	prefix string
	last   string // the ID of the last event
	yield  func(Event, error) bool
	heard  bool // a node has begun to send events
	left   bool // the caller wants no more
}

// listen passes on the events of one node, until it sends no more. An error says that it sends
// none.
func (w *watch) listen(ctx context.Context, endpoint string) *Error {
	ctx, cancel := context.WithCancel(mayDial(ctx))
	defer cancel()
	silence := time.AfterFunc(watchSilence, cancel)
	defer silence.Stop()
	target := endpoint + "/v1/watch?" + url.Values{"prefix": {w.prefix}}.Encode()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, target, nil)
	if err != nil {
		return unreached(endpoint, false, err)
	}
	w.client.head(r, &call{}, w.client.timeout)
	if w.last != "" {
		r.Header.Set("Last-Event-ID", w.last)
	}
	reply, err := w.client.http.Do(r)
	if err != nil {
		return unreached(endpoint, false, err)
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		body, _ := io.ReadAll(io.LimitReader(reply.Body, maxProblemBytes))
		return errorOf(endpoint, reply.StatusCode, reply.Header, body)
	}
	w.heard = true
	lines := bufio.NewReader(reply.Body)
	id, event := "", Event{}
	for !w.left {
		line, err := lines.ReadString('\n')
		if err != nil {
			return nil
		}
		silence.Reset(watchSilence)
		name, value, _ := strings.Cut(strings.TrimSuffix(line, "\n"), ": ")
		switch name {
		case "id":
			id = value
		case "event":
			event.Type = value
		case "data":
			if json.Unmarshal([]byte(value), &event) != nil {
				return strange(endpoint, reply.StatusCode, endpoint+" sends events that cannot be read.")
			}
		case "":
			if id != "" {
				w.last = id
			}
			if event.Type != "" {
				event.ID = w.last
				w.left = !w.yield(event, nil)
			}
			event = Event{}
		}
	}
	return nil
}

// UnmarshalJSON takes a value as text, or in base64 when the object says so.
func (e *Event) UnmarshalJSON(data []byte) error {
	var in struct {
		Key, Revision, Encoding string
		Value                   *string
	}
	err := json.Unmarshal(data, &in)
	if e.Key, e.Revision = in.Key, in.Revision; err == nil && in.Value != nil {
		e.Value, err = decoded(*in.Value, in.Encoding)
	}
	return err
}
