package web

import (
	"context"
	"errors"
	"sync"
	"time"
)

// Bounds of a KeyTable. An entry counts its reply and keyEntryBytes.
const (
	keyRetention  = 10 * time.Minute
	keyTableBytes = 8 << 20
	keyEntryBytes = 512
)

// Errors of KeyTable.Do. Nothing was done.
var (
	ErrKeyReused    = errors.New("the idempotency key stands for another request")
	ErrKeyTableFull = errors.New("there is no room for another idempotency key")
)

// KeyTable deduplicates requests that do not go through the log, in the memory of one process. It
// keeps a reply for ten minutes. When it holds 8 MiB it refuses new keys, and drops none early. The
// zero value is empty. The methods may be called from any goroutine.
type KeyTable struct {
	mu      sync.Mutex
	entries map[string]*keyEntry
	stored  []*keyEntry // the entries that have a reply, oldest first
	bytes   int
}

type keyEntry struct {
	key, request string
	done         chan struct{} // closed when the reply is stored, or the entry is dropped
	reply        []byte
	expires      time.Time // zero while the request is executed
}

// Do calls do once for a key, and returns its reply. request identifies what is asked. A duplicate
// waits for the first call, and gets its reply with replayed set. An error is not stored, so the
// key can be used again. With an empty key, Do only calls do.
func (t *KeyTable) Do(ctx context.Context, key, request string, do func() ([]byte, error)) (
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

// Find returns the request that a key stands for, or "". The reply is nil while it is executed.
func (t *KeyTable) Find(key string) (request string, reply []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.expire(); t.entries[key] == nil {
		return "", nil
	}
	return t.entries[key].request, t.entries[key].reply
}

// full reports whether a new key would be refused.
func (t *KeyTable) full() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	return t.bytes >= keyTableBytes
}

// claim returns the entry of a key. If it is new, the caller must execute it.
func (t *KeyTable) claim(key, request string) (e *keyEntry, first bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.expire()
	switch e = t.entries[key]; {
	case e != nil && e.request != request:
		return nil, false, ErrKeyReused
	case e != nil:
		return e, false, nil
	case t.bytes >= keyTableBytes:
		return nil, false, ErrKeyTableFull
	case t.entries == nil:
		t.entries = map[string]*keyEntry{}
	}
	e = &keyEntry{key: key, request: request, done: make(chan struct{})}
	t.entries[key] = e
	t.bytes += keyEntryBytes
	return e, true, nil
}

// execute stores the reply of do in a claimed entry, or drops the entry if do fails or panics.
func (t *KeyTable) execute(e *keyEntry, do func() ([]byte, error)) (reply []byte, err error) {
	returned := false
	defer func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		if returned && err == nil {
			e.reply, e.expires = reply, time.Now().Add(keyRetention)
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

// expire drops the replies whose retention is over. It is called with mu held, as is drop.
func (t *KeyTable) expire() {
	for now := time.Now(); len(t.stored) > 0 && !now.Before(t.stored[0].expires); {
		t.drop(t.stored[0])
		t.stored[0], t.stored = nil, t.stored[1:]
	}
}

func (t *KeyTable) drop(e *keyEntry) {
	delete(t.entries, e.key)
	t.bytes -= keyEntryBytes + len(e.reply)
}
