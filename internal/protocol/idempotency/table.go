// Package idempotency deduplicates requests by idempotency key, in memory. It is for requests that
// do not go through the Raft log, such as requests to inject a fault.
package idempotency

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Limits of a Table. Each entry counts towards MaxBytes with the length of its reply plus
// entryOverhead.
const (
	Retention     = 10 * time.Minute
	MaxBytes      = 8 << 20
	entryOverhead = 512
)

// Table.Do returns these errors without executing the request.
var (
	ErrKeyReused = errors.New("the idempotency key was used for a different request")
	ErrTableFull = errors.New("the table of idempotency keys is full")
)

// Table stores the reply for each idempotency key for ten minutes, in the memory of one process.
// Once it holds 8 MiB it rejects new keys; it never evicts a reply early. The zero value is an
// empty table. A Table is safe for concurrent use.
type Table struct {
	mu      sync.Mutex
	entries map[string]*entry
	stored  []*entry // the entries that have a reply, oldest first
	bytes   int
}

type entry struct {
	key, request string
	done         chan struct{} // closed when the reply is stored, or the entry is dropped
	reply        []byte
	expires      time.Time // when the reply expires; zero until a reply is stored
}

// Do executes a request at most once per idempotency key: it calls do, and stores and returns the
// reply. request is a digest of the request, which detects a key reused for a different request. A
// duplicate waits for the first call to finish, and returns the same reply with replayed set. If do
// fails, nothing is stored and the key can be used again. If key is empty, Do calls do without
// deduplication.
func (t *Table) Do(ctx context.Context, key, request string, do func() ([]byte, error)) (
	reply []byte, replayed bool, err error,
) {
	if key == "" {
		reply, err = do()
		return reply, false, err
	}
	for {
		e, first, err := t.claim(key, request)
		if err != nil {
			return nil, false, err
		}
		if first {
			reply, err = t.execute(e, do)
			return reply, false, err
		}
		select {
		case <-e.done:
			if !e.expires.IsZero() {
				return e.reply, true, nil
			}
		case <-ctx.Done():
			return nil, false, ctx.Err()
		}
	}
}

// Find returns the request digest and the reply stored under a key. The digest is "" if the key is
// not in the table. The reply is nil while the request is in progress.
func (t *Table) Find(key string) (request string, reply []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expire(); t.entries[key] == nil {
		return "", nil
	}
	return t.entries[key].request, t.entries[key].reply
}

// Full reports whether a new key would be rejected.
func (t *Table) Full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	return t.bytes >= MaxBytes
}

// claim returns the entry for a key, and creates it if there is none. first reports whether the
// entry is new; the caller must then pass it to execute.
func (t *Table) claim(key, request string) (e *entry, first bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	switch e = t.entries[key]; {
	case e != nil && e.request != request:
		return nil, false, ErrKeyReused
	case e != nil:
		return e, false, nil
	case t.bytes >= MaxBytes:
		return nil, false, ErrTableFull
	case t.entries == nil:
		t.entries = map[string]*entry{}
	}
	e = &entry{key: key, request: request, done: make(chan struct{})}
	t.entries[key] = e
	t.bytes += entryOverhead
	return e, true, nil
}

// execute calls do and stores its reply in the new entry e. If do fails or panics, it removes the
// entry. Either way it wakes the duplicate requests that are waiting for e.
func (t *Table) execute(e *entry, do func() ([]byte, error)) (reply []byte, err error) {
	returned := false
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if returned && err == nil {
			e.reply, e.expires = reply, time.Now().Add(Retention)
			t.stored, t.bytes = append(t.stored, e), t.bytes+len(reply)
		} else {
			t.drop(e)
		}
		close(e.done)
	}()
	reply, err = do()
	returned = true
	return reply, err
}

// expire removes the entries whose replies are older than Retention. The caller holds t.mu.
func (t *Table) expire() {
	for now := time.Now(); len(t.stored) > 0 && !now.Before(t.stored[0].expires); {
		t.drop(t.stored[0])
		t.stored[0], t.stored = nil, t.stored[1:]
	}
}

// drop removes an entry. The caller holds t.mu.
func (t *Table) drop(e *entry) {
	delete(t.entries, e.key)
	t.bytes -= entryOverhead + len(e.reply)
}
