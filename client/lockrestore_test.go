package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"testing"
	"time"
)

// A held lock ends before its renewal only if all endpoints belong to another cluster.
func TestLockAfterRestore(t *testing.T) {
	for _, test := range []struct {
		name   string
		others step // how the nodes other than the first answer; nil: they are restored too
	}{
		{"all nodes are restored", nil},
		{"the other nodes are down", breaks},
		{"the other nodes have no leader", fails(503, codeNoLeader, OutcomeNotApplied)},
		{"the other nodes refuse plain HTTP", fails(400, codeTLSRequired, OutcomeNotApplied)},
	} {
		t.Run(test.name, func(t *testing.T) {
			overPipes(t, func(t *testing.T) {
				restored, restore := context.WithCancel(t.Context())
				defer restore()
				var isReleased atomic.Bool
				nodes := newNodes(t, 3, func(w http.ResponseWriter, r *http.Request) bool {
					switch {
					case isReleased.Load() || r.Method == http.MethodPut:
						return says(200, `{"revision":"r5","succeeded":true}`)(w, r)
					case restored.Err() == nil:
						io.WriteString(w, ": watching\n\n")
						<-restored.Done()
					case test.others != nil:
						return test.others(w, r)
					}
					return false
				})
				c := newClient(t, soon, nodes[0].URL, nodes[1].URL, nodes[2].URL)
				l, err := c.Lock(t.Context(), "migrate", LockOptions{TTL: 10 * time.Minute})
				if err != nil {
					t.Fatal(err)
				}
				time.Sleep(time.Second)
				for i, n := range nodes {
					if i == 0 || test.others == nil {
						n.member("restored", i+1, 1)
					}
				}
				c.http.CloseIdleConnections()
				restore()
				time.Sleep(time.Minute)
				cause := context.Cause(l.Context())
				isLost := errors.Is(cause, ErrLockLost) &&
					errors.Is(cause, &Error{Code: CodeOtherCluster})
				if test.others == nil && !isLost || test.others != nil && cause != nil {
					t.Errorf("the lock's context has the cause %v", cause)
				}
				isReleased.Store(true)
				l.Unlock()
			})
		})
	}
}

// Behind a balancer's address, another cluster ends a lock only if it keeps answering.
func TestLockBehindOneAddress(t *testing.T) {
	for foreignFor, isLost := range map[time.Duration]bool{time.Second: false, 9 * time.Second: true} {
		overPipes(t, func(t *testing.T) {
			var isForeign atomic.Bool
			n := newNodes(t, 1, func(w http.ResponseWriter, r *http.Request) bool {
				if r.Method != http.MethodGet {
					return says(200, `{"revision":"r5","succeeded":true}`)(w, r)
				}
				io.WriteString(w, ": watching\n\n")
				w.(http.Flusher).Flush()
				for !isForeign.Load() && r.Context().Err() == nil {
					time.Sleep(10 * time.Millisecond)
				}
				return false
			})[0]
			n.member("own", 1, 1)
			c := newClient(t, soon, n.URL)
			l, err := c.Lock(t.Context(), "migrate", LockOptions{TTL: 10 * time.Minute})
			if err != nil {
				t.Fatal(err)
			}
			for range 6 {
				time.Sleep(5 * time.Second)
				n.member("stray", 1, 1)
				c.http.CloseIdleConnections()
				isForeign.Store(true)
				time.Sleep(foreignFor)
				isForeign.Store(false)
				n.member("own", 1, 1)
			}
			if cause := context.Cause(l.Context()); errors.Is(cause, ErrLockLost) != isLost {
				t.Errorf("after %v of another cluster, the lock has the cause %v", foreignFor, cause)
			}
			l.Unlock()
		})
	}
}
