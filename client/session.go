package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"sync"
	"time"
)

// Session deduplicates writes by sequence number. Each write takes effect at most once, as with an
// idempotency key, but the cluster stores less, because each write acknowledges the replies that
// the client has received. Use it as WriteOptions.Session.
//
// A Session is safe for concurrent use. Writes are numbered in the order in which they begin, and
// do not wait for each other. A write that begins after another has returned also takes effect
// after it. At most 1,024 writes can be in flight; the next one blocks.
//
// A write whose outcome is unknown can be retried with WriteOptions.Seq, until 1,024 later writes
// have begun.
//
// The client sends keepalives until the session is closed.
type Session struct {
	client *Client
	id     string
	ttl    time.Duration
	window *window

	mu     sync.Mutex
	used   time.Time   // when the server last answered in it
	alive  *time.Timer // keeps it alive; nil once it is closed or gone
	gone   bool        // the cluster does not know it any more
	closed bool
	ctx    context.Context // of keepalives
	cancel context.CancelFunc
	calls  sync.WaitGroup // keepalives under way
}

// OpenSession opens a session. Close it when it is no longer used.
func (c *Client) OpenSession(ctx context.Context) (*Session, error) {
	var out struct {
		Session sessionID `json:"session"`
		TTLMs   uint64    `json:"ttl_ms"`
	}
	k := call{method: http.MethodPost, path: "/v1/sessions"}
	meta, err := c.write(ctx, k, WriteOptions{}, &out)
	if err != nil {
		if e := (*Error)(nil); errors.As(err, &e) && e.Outcome == OutcomeUnknown {
			e.Next = "Open another session. If this attempt did open a session, that session expires by " +
				"itself."
		}
		return nil, err
	}
	if out.Session == "" || out.TTLMs == 0 {
		e := unexpectedResponse(meta.Endpoint, meta.status,
			meta.Endpoint+" sent a response without a valid session.")
		return nil, (&history{}).verdict(call{write: true, id: meta.RequestID}, e)
	}
	s := &Session{
		client: c, id: string(out.Session), ttl: time.Duration(out.TTLMs) * time.Millisecond,
		window: newWindow(), used: time.Now(),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.mu.Lock()
	defer s.mu.Unlock()
	s.alive = time.AfterFunc(s.idleTime(), s.keepAlive)
	return s, nil
}

// sessionID is a number or a text; the client sends it back unchanged.
type sessionID string

// UnmarshalJSON takes a number or a string.
func (id *sessionID) UnmarshalJSON(data []byte) error {
	if n, err := strconv.ParseUint(string(data), 10, 64); err == nil {
		*id = sessionID(strconv.FormatUint(n, 10))
		return nil
	}
	return json.Unmarshal(data, (*string)(id))
}

// ID returns the session ID that the cluster assigned.
func (s *Session) ID() string { return s.id }

// Close stops the keepalives and ends the session in the cluster. Wait for the session's writes
// first: afterwards their outcome may remain unknown. Closing a closed or expired session returns
// nil.
func (s *Session) Close(ctx context.Context) error {
	s.mu.Lock()
	known := !s.gone && !s.closed
	s.closed = true
	s.stopTimer()
	s.cancel()
	s.mu.Unlock()
	s.calls.Wait()
	if !known {
		return nil
	}
	k := call{method: http.MethodDelete, path: s.path(""), write: true, idempotent: true}
	if _, err := s.client.send(ctx, k, nil); err != nil && !errors.Is(err, ErrSessionExpired) {
		return err
	}
	return nil
}

func (s *Session) path(action string) string {
	return "/v1/sessions/" + url.PathEscape(s.id) + action
}

func (s *Session) ack() uint64 { return s.window.ack() }

// write sends a write of the session: a new one, or with a seq one whose outcome is unknown.
func (s *Session) write(ctx context.Context, k call, seq uint64, out any) (Meta, error) {
	// This time includes waiting for room in the window. The wait that the call asks for is extra.
	ctx, cancel := context.WithTimeout(ctx, s.client.timeout+k.longPoll.wait)
	defer cancel()
	k.session, k.seq, k.again = s, seq, seq != 0
	if k.again && !s.window.retake(seq) {
		outcome := OutcomeNotApplied
		if s.window.gave(seq) {
			outcome = OutcomeUnknown
		}
		return Meta{}, &Error{
			Code: codeBadRequest, Title: "The write cannot be retried", Outcome: outcome,
			RetrySafe: outcome == OutcomeNotApplied, Session: s.id, Seq: seq,
			Detail: fmt.Sprintf("Write %d of session %s cannot be retried: it is still in flight, "+
				"it already has a response, it was never sent, or the client stopped tracking it after %d "+
				"later writes.", seq, s.id,
				windowSize),
			Next: "Set Seq only to the Error.Seq of a write that failed with ErrUnknown.",
		}
	}
	for k.seq == 0 {
		var full <-chan struct{}
		if k.seq, full = s.window.take(); k.seq != 0 {
			break
		}
		if err := s.waitForRoom(ctx, full); err != nil {
			return Meta{}, err
		}
	}
	meta, err := s.send(ctx, k, out)
	s.window.release(k.seq, !errors.Is(err, ErrUnknown) || errors.Is(err, ErrSessionExpired))
	return meta, err
}

func (s *Session) send(ctx context.Context, k call, out any) (Meta, error) {
	s.mu.Lock()
	over := s.gone || s.closed
	s.mu.Unlock()
	if over {
		h := history{mayBeApplied: k.again}
		return Meta{}, h.verdict(k, &Error{Code: codeSessionExpired, Title: "Session expired"})
	}
	meta, err := s.client.send(ctx, k, out)
	s.heard(err)
	return meta, err
}

// waitForRoom waits until a full window may have room again.
func (s *Session) waitForRoom(ctx context.Context, full <-chan struct{}) error {
	select {
	case <-full:
		return nil
	case <-ctx.Done():
	}
	e := &Error{
		Code: codeWindowFull, Title: "Session window full", Outcome: OutcomeNotApplied, RetrySafe: true,
		Session: s.id, cause: ctx.Err(),
		Detail: fmt.Sprintf("%d writes of session %s are in flight, which is the maximum.",
			windowSize, s.id),
		Next: "Retry when some of the session's writes have finished.",
	}
	if errors.Is(ctx.Err(), context.Canceled) {
		e.Code, e.Title = CodeCancelled, "Call cancelled"
	}
	return e
}

// heard notes what an answer says about the session.
func (s *Session) heard(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var e *Error
	switch {
	case errors.Is(err, ErrSessionExpired):
		s.gone = true
		s.stopTimer()
	case err == nil || errors.As(err, &e) && e.Outcome == OutcomeApplied:
		s.used = time.Now()
	}
}

// stopTimer ends the keepalives. The caller holds the lock.
func (s *Session) stopTimer() {
	if s.alive != nil {
		s.alive.Stop()
		s.alive = nil
	}
}

// idleTime is how long the session may be unused before a keepalive is sent.
func (s *Session) idleTime() time.Duration { return s.ttl / 3 }

// keepAlive runs on the timer. It sends nothing if there were writes since.
func (s *Session) keepAlive() {
	s.mu.Lock()
	if s.alive == nil {
		s.mu.Unlock()
		return
	}
	if left := s.idleTime() - time.Since(s.used); left > 0 {
		s.alive.Reset(left)
		s.mu.Unlock()
		return
	}
	s.calls.Add(1)
	s.mu.Unlock()
	defer s.calls.Done()
	ctx, cancel := context.WithTimeout(s.ctx, s.idleTime())
	defer cancel()
	k := call{method: http.MethodPost, path: s.path("/keepalive"), write: true, idempotent: true}
	_, err := s.client.send(ctx, k, nil)
	s.heard(err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.alive != nil {
		s.alive.Reset(s.idleTime() / 4)
	}
}
