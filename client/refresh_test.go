package client

import (
	"context"
	"fmt"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// movingCluster is a cluster in memory whose members can change. Its hosts are a:1 to d:1.
type movingCluster struct {
	mu       sync.Mutex
	members  []string          // the host of each ID, from 1; "" if it was removed
	ids      map[string]int    // by host, also of former members
	state    map[string]string // "silent" or a health; "" is "ok"
	applied  int
	statuses atomic.Int64 // requests for a status
}

func newMovingCluster(members ...string) *movingCluster {
	m := &movingCluster{ids: map[string]int{}, state: map[string]string{}}
	m.setMembers(members...)
	return m
}

func (m *movingCluster) setMembers(members ...string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.members = members
	m.applied++
	for i, host := range members {
		m.ids[host] = i + 1
	}
}

func (m *movingCluster) setState(host, state string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state[host] = state
}

func (m *movingCluster) hosts() hosts {
	return hosts{"a:1": m.serve, "b:1": m.serve, "c:1": m.serve, "d:1": m.serve}
}

func (m *movingCluster) serve(r *http.Request) *http.Response {
	m.mu.Lock()
	defer m.mu.Unlock()
	state := m.state[r.URL.Host]
	switch isCall := r.URL.Path != "/v1/status"; {
	case state == "silent":
		return nil
	case isCall && state == "":
		return healthy(r)
	case isCall:
		refusal := told(503, `{"code":"`+state+`","outcome":"not_applied","retry_safe":true}`)
		refusal.Header.Set("Retry-After", "1")
		return refusal
	case state == "" || state == codeDraining:
		state = "ok"
	}
	m.statuses.Add(1)
	var rows []string
	for i, host := range m.members {
		if host != "" {
			rows = append(rows, fmt.Sprintf(`{"id":%d,"http":%q}`, i+1, host))
		}
	}
	return told(200, fmt.Sprintf(`{"cluster_id":"c","node_id":%d,"health":%q,"applied":%d,`+
		`"members":[%s]}`, m.ids[r.URL.Host], state, m.applied, strings.Join(rows, ",")))
}

func wantPushAt(t *testing.T, c *Client, host string) {
	t.Helper()
	if got, err := push(c, ""); err != nil || got.Endpoint != "http://"+host {
		t.Fatalf("the push went to %q, want %s: %v", got.Endpoint, host, err)
	}
}

var onlyA = Options{Endpoints: []string{"a:1"}}

func TestRefreshFindsNewMembers(t *testing.T) {
	for name, pushesPerSecond := range map[string]int{"idle": 0, "busy": 3} {
		t.Run(name, func(t *testing.T) {
			m := newMovingCluster("a:1")
			inVirtualTime(t, m.hosts(), onlyA, func(t *testing.T, c *Client) {
				wantPushAt(t, c, "a:1")
				for _, move := range [][]string{{"a:1", "b:1"}, {"", "b:1", "c:1"}} {
					m.setMembers(move...)
					for range 60 {
						for range pushesPerSecond {
							push(c, "")
						}
						time.Sleep(time.Second)
					}
					m.setState(move[len(move)-2], "silent")
				}
				wantPushAt(t, c, "c:1")
			})
		})
	}
}

// A member keeps its ID when it is replaced or moves, so the ID does not identify an endpoint.
func TestRefreshFindsMovedMember(t *testing.T) {
	m := newMovingCluster("a:1", "b:1")
	inVirtualTime(t, m.hosts(), onlyA, func(t *testing.T, c *Client) {
		wantPushAt(t, c, "a:1")
		m.setState("a:1", "silent")
		m.setMembers("c:1", "b:1")
		time.Sleep(time.Minute)
		m.setState("b:1", "silent")
		wantPushAt(t, c, "c:1")
	})
}

func TestRefreshAtOnceWhenAllFail(t *testing.T) {
	for _, state := range []string{codeQuarantined, codeDraining, codeNoLeader} {
		m := newMovingCluster("a:1")
		inVirtualTime(t, m.hosts(), onlyA, func(t *testing.T, c *Client) {
			wantPushAt(t, c, "a:1")
			m.setMembers("", "b:1")
			m.setState("a:1", state)
			began := time.Now()
			wantPushAt(t, c, "b:1")
			if waited := time.Since(began); waited > 0 {
				t.Errorf("%s: the push has waited for %v", state, waited)
			}
		})
	}
}

func TestRefreshCost(t *testing.T) {
	for _, fixed := range []bool{false, true} {
		m := newMovingCluster("a:1", "b:1", "c:1")
		o := Options{Endpoints: []string{"a:1"}, Fixed: fixed}
		inVirtualTime(t, m.hosts(), o, func(t *testing.T, c *Client) {
			count := func() int64 {
				m.statuses.Store(0)
				time.Sleep(time.Hour)
				return m.statuses.Load()
			}
			if n := count(); n > 0 {
				t.Errorf("%d requests before the first call", n)
			}
			wantPushAt(t, c, "a:1")
			if n := count(); fixed && n > 0 || !fixed && (n < 60 || n > 90) {
				t.Errorf("fixed %v: %d requests in an hour", fixed, n)
			}
			c.Close()
			if n := count(); n > 0 {
				t.Errorf("%d requests after Close", n)
			}
		})
	}
}

func TestRefreshCostInOutage(t *testing.T) {
	m := newMovingCluster("a:1")
	inVirtualTime(t, m.hosts(), onlyA, func(t *testing.T, c *Client) {
		wantPushAt(t, c, "a:1")
		m.setState("a:1", codeNoLeader)
		m.statuses.Store(0)
		var callers sync.WaitGroup
		for range 50 {
			callers.Go(func() { c.Get(t.Context(), "k", ReadOptions{}) })
		}
		callers.Wait()
		if n := m.statuses.Load(); n > 11 {
			t.Errorf("%d requests for the status in 10 s", n)
		}
	})
}

// synctest.Test fails if the goroutine of the refresh outlives the test.
func TestRefreshEndsWithClose(t *testing.T) {
	m := newMovingCluster("a:1")
	var asked chan context.Context
	var hangs atomic.Bool
	h := hosts{"a:1": func(r *http.Request) *http.Response {
		if !hangs.Load() {
			return m.serve(r)
		}
		asked <- r.Context()
		return nil
	}}
	synctest.Test(t, func(t *testing.T) {
		asked = make(chan context.Context, 1)
		c, _ := New(Options{Endpoints: []string{"a:1"}, HTTP: &http.Client{Transport: h}})
		wantPushAt(t, c, "a:1")
		hangs.Store(true)
		request := <-asked
		c.Close()
		if request.Err() != context.Canceled {
			t.Errorf("after Close, the request has the state %v", request.Err())
		}
	})
}

func TestRefreshEndsWithDroppedClient(t *testing.T) {
	m := newMovingCluster("a:1")
	synctest.Test(t, func(t *testing.T) {
		func() {
			c, _ := New(Options{Endpoints: []string{"a:1"}, HTTP: &http.Client{Transport: m.hosts()}})
			wantPushAt(t, c, "a:1")
		}()
		synctest.Wait()
		runtime.GC()
		m.statuses.Store(0)
		time.Sleep(time.Hour)
		if n := m.statuses.Load(); n > 0 {
			t.Errorf("a client that was dropped has sent %d requests", n)
		}
	})
}

func TestFallbacksLastWhileGivenEndpointFails(t *testing.T) {
	m := newMovingCluster("a:1", "b:1")
	inVirtualTime(t, m.hosts(), onlyA, func(t *testing.T, c *Client) {
		want := func(urls ...string) {
			t.Helper()
			if got := c.Fallbacks(); !slices.Equal(got, urls) {
				t.Errorf("the fallbacks are %q, want %q", got, urls)
			}
		}
		wantPushAt(t, c, "a:1")
		want()
		m.setState("a:1", "silent")
		wantPushAt(t, c, "b:1")
		time.Sleep(time.Hour)
		want("http://b:1")
		m.setState("a:1", "")
		time.Sleep(time.Minute)
		wantPushAt(t, c, "b:1")
		want()
	})
}

// The client reaches its cluster through a tunnel. Here, the advertised address b:1 belongs to
// another cluster, and c:1 becomes reachable only later.
func TestFallbacksOmitAnotherNetwork(t *testing.T) {
	m := newMovingCluster("a:1", "b:1", "c:1")
	m.ids["tunnel:1"] = 1
	m.setState("c:1", "silent")
	h := hosts{"tunnel:1": m.serve, "c:1": m.serve, "b:1": func(*http.Request) *http.Response {
		return told(200, `{"cluster_id":"other","node_id":2,"health":"ok"}`)
	}}
	inVirtualTime(t, h, Options{Endpoints: []string{"tunnel:1"}}, func(t *testing.T, c *Client) {
		wantPushAt(t, c, "tunnel:1")
		m.setState("tunnel:1", "silent")
		time.Sleep(time.Hour)
		if got := c.Fallbacks(); got != nil {
			t.Errorf("no member has answered at its address, and the fallbacks are %q", got)
		}
		m.setState("c:1", "")
		time.Sleep(time.Hour)
		if got, want := c.Fallbacks(), []string{"http://c:1"}; !slices.Equal(got, want) {
			t.Errorf("the fallbacks are %q, want %q", got, want)
		}
	})
}

func TestAdvertisedHasNonVoters(t *testing.T) {
	c := newClient(t, soon, "alias:1")
	c.pool.follow("http", []Member{
		{ID: 1, HTTP: "a:1"}, {ID: 2, HTTP: "b:1", NonVoter: true}, {ID: 3},
	})
	if got, want := c.Advertised(), []string{"http://a:1", "http://b:1"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
