package client

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// mostDoubts bounds the keys that a client remembers.
const mostDoubts = 1024

// doubts has the keys of writes whose outcome is unknown. If another call repeats such a write and
// fails, the outcome stays unknown, because the first one may have been applied.
type doubts struct {
	any  atomic.Bool // keys is not empty; most writes look no further
	mu   sync.Mutex
	keys map[string]time.Time // until when the cluster knows the key; zero: not known
}

// take removes a key and says whether its outcome was unknown. After its time the key counts as
// new.
func (d *doubts) take(key string) (known time.Time, doubt bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	known, doubt = d.keys[key]
	delete(d.keys, key)
	d.any.Store(len(d.keys) > 0)
	if !known.IsZero() && time.Now().After(known) {
		return time.Time{}, false
	}
	return known, doubt
}

// has reports whether take may find a key.
func (d *doubts) has(key string) bool {
	if !d.any.Load() {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	_, found := d.keys[key]
	return found
}

// keep adds a key, with the time from the error of its call.
func (d *doubts) keep(key string, err error) {
	var e *Error
	if !errors.As(err, &e) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.keys == nil {
		d.keys = make(map[string]time.Time)
	}
	for other := range d.keys { // any of them
		if len(d.keys) < mostDoubts {
			break
		}
		delete(d.keys, other)
	}
	d.keys[key] = e.known
	d.any.Store(true)
}
