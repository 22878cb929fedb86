package client

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"
)

// maxUnresolvedKeys bounds the keys that a client remembers.
const maxUnresolvedKeys = 1024

// unresolvedKeys has the keys of writes whose outcome is unknown. If another call repeats such a
// write and fails, the outcome stays unknown, because the first one may have been applied.
type unresolvedKeys struct {
	any  atomic.Bool // keys is not empty; most writes look no further
	mu   sync.Mutex
	keys map[string]time.Time // until when the cluster knows the key; zero: not known
}

// take removes a key and says whether its outcome was unknown. After its time the key counts as
// new.
func (u *unresolvedKeys) take(key string) (known time.Time, mayBeApplied bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	known, mayBeApplied = u.keys[key]
	delete(u.keys, key)
	u.any.Store(len(u.keys) > 0)
	if !known.IsZero() && time.Now().After(known) {
		return time.Time{}, false
	}
	return known, mayBeApplied
}

// has reports whether take may find a key.
func (u *unresolvedKeys) has(key string) bool {
	if !u.any.Load() {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	_, found := u.keys[key]
	return found
}

// keep adds a key, with the time from the error of its call.
func (u *unresolvedKeys) keep(key string, err error) {
	var e *Error
	if !errors.As(err, &e) {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.keys == nil {
		u.keys = make(map[string]time.Time)
	}
	for other := range u.keys { // any of them
		if len(u.keys) < maxUnresolvedKeys {
			break
		}
		delete(u.keys, other)
	}
	u.keys[key] = e.known
	u.any.Store(true)
}
