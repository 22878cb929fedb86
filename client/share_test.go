package client

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// However little time a call has, a node that hangs uses at most half of it: neither by not
// answering the call, nor by not telling its identity.
func TestShortCallOutlivesHangingNodes(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	good := newNode(t, pushed)
	deaf := newNode(t, hangs)
	ended := make(chan bool)
	mute := accepts(t, func(*net.TCPConn) { <-ended })
	t.Cleanup(func() { close(ended) }) // runs before the listener's cleanup
	for name, hanging := range map[string]string{"deaf": deaf.URL, "mute": mute} {
		c := newClient(t, 2*time.Second, hanging, good.URL)
		if got, err := push(c, ""); err != nil || got.Endpoint != good.URL {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	// A call that may wait for one node as long as it has time does not do so for an unknown node.
	c := newClient(t, 2*time.Second, mute, good.URL)
	o := PushOptions{WriteOptions: WriteOptions{NoKey: true}}
	if got, err := c.Push(context.Background(), "a", [][]byte{nil}, o); err != nil {
		t.Errorf("without a key: %+v, %v", got, err)
	}
	c = newClient(t, 2*time.Second, mute, good.URL)
	if _, err := c.RemoveMember(context.Background(), 2); err != nil {
		t.Errorf("a change of members: %v", err)
	}
	for _, w := range []struct {
		left time.Duration
		n    int
		want time.Duration
	}{
		{10 * time.Second, 1, 5 * time.Second}, {10 * time.Second, 2, 5 * time.Second},
		{10 * time.Second, 100, time.Second}, {time.Second, 3, 500 * time.Millisecond},
	} {
		if got := fairShare(w.left, w.n); got != w.want {
			t.Errorf("one of %d has %v of %v, want %v", w.n, got, w.left, w.want)
		}
	}
}

// If a node's answer arrives at the moment in which the caller cancels, the call returns the
// answer.
func TestAnswerAtTheLastMoment(t *testing.T) {
	t.Parallel()
	for name, status := range map[string]struct {
		step step
		is   error
	}{
		"missing": {fails(404, "no_such_stack", "applied"), ErrNoSuchStack},
		"refused": {fails(413, "value_too_large", "not_applied"), ErrNotApplied},
	} {
		n := newNode(t, status.step)
		ctx, cancel := context.WithCancel(context.Background())
		leave := leaving{http.DefaultTransport.(*http.Transport).Clone(), cancel}
		c, err := New(Options{Endpoints: []string{n.URL}, HTTP: &http.Client{Transport: leave}})
		if err != nil {
			t.Fatal(err)
		}
		_, err = c.Pop(ctx, "a", PopOptions{})
		var e *Error
		if !errors.As(err, &e) || !errors.Is(err, status.is) || e.Code == CodeCancelled {
			t.Errorf("%s: %v", name, err)
		}
		c.Close()
	}
}

// leaving cancels the caller's context as soon as the answer has arrived.
type leaving struct {
	*http.Transport
	leave func()
}

func (l leaving) RoundTrip(r *http.Request) (*http.Response, error) {
	resp, err := l.Transport.RoundTrip(r)
	if err == nil && r.Method == http.MethodPost {
		resp.Body = leavingBody{resp.Body, l.leave}
	}
	return resp, err
}

type leavingBody struct {
	io.ReadCloser
	leave func()
}

func (b leavingBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if err == io.EOF {
		b.leave()
	}
	return n, err
}

// The time in which a call waits for a place in a session counts as part of the call.
func TestFullSessionTakesNoLonger(t *testing.T) {
	h := hosts{"a:1": met(`{"cluster_id":"c","node_id":1,"health":"ok"}`,
		func(r *http.Request) *http.Response {
			if r.URL.Path == "/v1/sessions" {
				return told(200, `{"session":1,"ttl_ms":3600000}`)
			}
			return silent(r)
		})}
	o := Options{Endpoints: []string{"a:1"}, Timeout: 3 * time.Second}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		s, err := c.OpenSession(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close(context.Background())
		for range windowSize {
			s.window.take()
		}
		time.AfterFunc(2*time.Second, func() { s.window.release(1, true) })
		began := time.Now()
		_, err = pushIn(context.Background(), c, s, 0, "1")
		if took := time.Since(began); !errors.Is(err, ErrUnknown) || took > o.Timeout {
			t.Errorf("%v after %v", err, took)
		}
		var e *Error
		_, err = pushIn(context.Background(), c, s, 0, "2")
		if !errors.As(err, &e) || e.Code != codeWindowFull || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a session that stays full: %v", err)
		}
		ctx, cancel := context.WithCancel(context.Background())
		cancel()
		_, err = pushIn(ctx, c, s, 0, "3")
		if !errors.As(err, &e) || e.Code != CodeCancelled || !errors.Is(err, context.Canceled) {
			t.Errorf("a caller who leaves: %v", err)
		}
	})
}

// A program may replace http.DefaultTransport by any other type.
func TestAnotherDefaultTransport(t *testing.T) {
	usual := http.DefaultTransport
	http.DefaultTransport = http.NewFileTransport(http.Dir("."))
	defer func() { http.DefaultTransport = usual }()
	n := newNode(t, pushed)
	if got, err := push(newClient(t, soon, n.URL), ""); err != nil || got.Size != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

// If a proxy asks for a long pause, the client waits less: the nodes behind it may be back long
// before.
func TestRetryAfterOfAProxy(t *testing.T) { overPipes(t, testRetryAfterOfAProxy) }

func testRetryAfterOfAProxy(t *testing.T) {
	n := newNode(t, says(503, "down", "Retry-After", "3600"), pushed)
	c := newClient(t, 200*time.Millisecond, n.URL)
	if _, err := push(c, ""); !errors.Is(err, ErrUnknown) {
		t.Errorf("%v", err)
	}
	if wait := time.Until(c.pool.all[0].busy); wait > maxEndpointBackoff {
		t.Errorf("it is not asked for %v", wait)
	}
}
