package framework

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// proposeOverHTTP sends a command with an idempotency key to a node's handler.
func proposeOverHTTP(n *drystone.Node, key string, command []byte) *httptest.ResponseRecorder {
	body, _ := json.Marshal(command)
	r := httptest.NewRequest(http.MethodPost, "http://localhost/v1/propose",
		strings.NewReader(string(body)))
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("Idempotency-Key", key)
	w := httptest.NewRecorder()
	n.ServeHTTP(w, r)
	return w
}

// Callers share the batches of a leader that has lost its majority. Some time out and some cancel.
// Each retries with its request ID at another node, in process or over HTTP, either before the
// original can reach the log or after it has.
func TestLogRetryByRequestID(t *testing.T) { localcluster.InBubble(t, checkLogRetryByRequestID) }

func checkLogRetryByRequestID(t *testing.T) {
	for _, originalFirst := range []bool{false, true} {
		c := throughProxies.newTables(t, 3, "--insecure-bind")
		leader := c.leader()
		for c.node(leader).Status().ClusterVersion < 5 {
			c.add(leader, "x")
		}
		c.add(leader, "x")
		command := func(i int) []byte { return fmt.Appendf(nil, `{"Key":"k%d","Version":-1}`, i) }
		c.cutOff(leader)
		failures := make([]*drystone.Error, 90)
		var callers sync.WaitGroup
		for i := range failures {
			callers.Go(func() {
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if i%3 == 0 {
					time.AfterFunc(100*time.Millisecond, cancel)
				}
				if _, err := c.at(leader).log.Propose(ctx, command(i)); !errors.As(err, &failures[i]) {
					t.Errorf("without a majority, Propose returns %v", err)
				}
			})
		}
		if callers.Wait(); t.Failed() {
			return
		}
		other := c.leader(c.others(leader)...)
		if originalFirst {
			c.heal()
			c.add(leader, "x")
		}
		for i, failure := range failures {
			callers.Go(func() {
				if errors.Is(failure, client.ErrUnknown) && !failure.RetrySafe {
					t.Errorf("the retry of an unknown outcome is not safe: %v", failure)
				}
				if i%2 == 0 {
					if _, err := c.at(other).log.ProposeOnce(t.Context(), failure.RequestID,
						command(i)); err != nil && !errors.Is(err, &drystone.Error{Code: "fenced"}) {
						t.Errorf("the retry of %s: %v", failure.RequestID, err)
					}
				} else {
					proposeOverHTTP(c.node(other), failure.RequestID, command(i))
				}
			})
		}
		callers.Wait()
		c.heal()
		c.add(leader, "x")
		for i, failure := range failures {
			_, err := c.at(leader).log.ProposeOnce(t.Context(), failure.RequestID, command(i))
			want := 1
			if i%3 == 0 && errors.Is(err, &drystone.Error{Code: "fenced"}) { // by its cancellation
				want = 0
			} else if err != nil {
				t.Errorf("the last retry of %s: %v", failure.RequestID, err)
			} else if _, err := c.at(other).log.ProposeOnce(t.Context(), failure.RequestID,
				[]byte("{}")); !errors.Is(err, &drystone.Error{Code: "key_reused"}) {
				t.Errorf("another command under %s: %v", failure.RequestID, err)
			}
			if got, err := c.at(other).get(t.Context(), fmt.Sprint("k", i)); got.Version != want {
				t.Errorf("%s was applied %d times, want %d (%v)", failure.RequestID, got.Version, want, err)
			}
		}
		c.agree()
	}
}
