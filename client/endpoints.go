package client

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// endpoint is an address of the cluster, and its last results. The pool's lock guards all fields
// but url.
type endpoint struct {
	url    string
	given  bool          // by the caller, so it is never removed
	node   uint64        // the node that answered there; 0: not known
	member time.Time     // when it was last known to belong to the cluster; zero: ask it first
	rested time.Time     // ask others before this time, if there are any
	pause  time.Duration // its last pause; 0 after a success
	busy   time.Time     // do not ask it before this time: it has too much to do, or takes no part
}

// An endpoint that fails gets a pause, longer each time, while others can be asked.
const (
	firstRest = 500 * time.Millisecond
	lastRest  = 10 * time.Second
)

// memberFor is how long an endpoint counts as a member of the cluster before it is asked again.
const memberFor = time.Minute

// pool is the endpoints of a client: those given, and those that the cluster tells.
type pool struct {
	recent atomic.Pointer[recentMember]

	mu      sync.Mutex
	all     []*endpoint // the given ones first, in their order
	current *endpoint   // the one that answered last
	fixed   bool        // ignore the addresses that the cluster names
	tlsOnly bool        // the token is meant for TLS, so discovered endpoints must use it
	cluster string      // its id; "" until the first node has answered
	applied uint64      // the applied index of the node that named the members: how new they are

	retention time.Duration // of the answers to keys; 0: not told yet
}

func (p *pool) urls() (urls []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.all {
		urls = append(urls, e.url)
	}
	return urls
}

func (p *pool) size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}

// rotation is the order in which one call asks the endpoints. Each is asked once in a round.
type rotation struct {
	pool  *pool
	first *endpoint               // the first that was tried in this round, or nil
	tried []*endpoint             // the others; most calls have none
	out   []*endpoint             // not asked any more by this call
	later map[*endpoint]time.Time // not asked by this call before this time
	alone bool                    // busy ones are asked once, too
}

func newRotation(p *pool) *rotation { return &rotation{pool: p} }

func (r *rotation) hasTried(e *endpoint) bool { return e == r.first || slices.Contains(r.tried, e) }

// try notes that e is asked in this round, and returns it.
func (r *rotation) try(e *endpoint) *endpoint {
	if r.first == nil {
		r.first = e
	} else {
		r.tried = append(r.tried, e)
	}
	return e
}

// next returns the endpoint to ask, beginning with the one that answered last. nil: the round is
// over, and the next one may begin after wait. A negative wait says that no endpoint is left.
func (r *rotation) next() (e *endpoint, wait time.Duration) {
	p := r.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	first := max(0, slices.Index(p.all, p.current))
	var resting *endpoint
	wait = -1
	for i := range p.all {
		e := p.all[(first+i)%len(p.all)]
		if slices.Contains(r.out, e) {
			continue
		}
		until := max(0, e.busy.Sub(now), r.later[e].Sub(now))
		if r.alone && !r.hasTried(e) {
			until = 0
		}
		if wait < 0 || until < wait {
			wait = until
		}
		switch {
		case r.hasTried(e) || until > 0:
		case !e.rested.After(now):
			return r.try(e), 0
		case resting == nil || e.rested.Before(resting.rested):
			resting = e
		}
	}
	if resting != nil && r.first == nil {
		return r.try(resting), 0
	}
	return nil, wait
}

// again begins another round.
func (r *rotation) again() {
	r.first, r.tried, r.alone = nil, nil, false
}

// failed notes why an endpoint gave the call no result. Most pauses that a node asks for are for
// the same request, and not for others: one that came too late, say.
func (r *rotation) failed(e *endpoint, err *Error) {
	if r.later == nil {
		r.later = map[*endpoint]time.Time{}
	}
	r.later[e] = time.Now().Add(err.retryAfter)
	r.pool.failed(e, err)
}

// drop leaves an endpoint out of the rest of the call.
func (r *rotation) drop(e *endpoint) { r.out = append(r.out, e) }

func (p *pool) succeeded(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = e
	e.rested, e.busy, e.pause = time.Time{}, time.Time{}, 0
}

// failed notes why an endpoint gave no result. One that gave no answer at all gets a pause, and is
// asked which node it is before it gets another call, because another process may listen there by
// then.
func (p *pool) failed(e *endpoint, err *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	switch err.Code {
	case codeOverload, codeDraining, codeBootstrapping, codeQuarantined, CodeNotDrystone:
		e.busy = now.Add(err.retryAfter)
	}
	if err.Status != 0 && err.Code != CodeNotDrystone && err.Code != CodeOtherCluster {
		return
	}
	e.member = time.Time{}
	e.pause = min(max(firstRest, 2*e.pause), lastRest)
	e.rested = now.Add(e.pause/2 + rand.N(e.pause/2))
}

// leave notes that a watch has failed at the endpoint with a URL, which may ask for a backoff. The
// next call begins with another endpoint.
func (p *pool) leave(url string, retryAfter time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.all, func(e *endpoint) bool { return e.url == url }); i >= 0 {
		p.all[i].busy, p.current = time.Now().Add(retryAfter), p.all[(i+1)%len(p.all)]
	}
}

// turnFrom lets the next call begin with another endpoint, after a caller has left this one because
// it was silent for long. It gets no pause, because it may still have answered.
func (p *pool) turnFrom(e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.all, e); i >= 0 {
		p.current = p.all[(i+1)%len(p.all)]
	}
}

// isMember says whether an endpoint is known to belong to the cluster. After memberFor it returns
// false to one caller, who asks again, and true to the others.
func (p *pool) isMember(e *endpoint) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if e.member.IsZero() {
		return false
	}
	fresh := now.Sub(e.member) < memberFor
	e.member = now
	return fresh
}

// soleMember returns the first endpoint if isMember would return true for it, and otherwise nil.
func (p *pool) soleMember(now time.Time) *endpoint {
	if r := p.recent.Load(); r != nil && now.Sub(r.at) < memberFor/2 {
		return r.endpoint // many callers at once would contend for the lock
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	e := p.all[0]
	if e.member.IsZero() || now.Sub(e.member) >= memberFor {
		return nil
	}
	e.member = now
	p.recent.Store(&recentMember{e, now})
	return e
}

// recentMember is a result of soleMember, with its time.
type recentMember struct {
	endpoint *endpoint
	at       time.Time
}

// meet asks an endpoint which node and cluster it is, before a call is sent to it. Another cluster
// does not know the call's key or session, and would execute a repeated write again. The answer
// also has the members. An error says that nothing of the call was sent.
func (c *Client) meet(ctx context.Context, e *endpoint, timeout time.Duration) *Error {
	k := call{method: http.MethodGet, path: "/v1/status"}
	r, err := c.exchange(mayDial(ctx), k, e.url, timeout)
	if err == nil {
		var s Status
		if json.Unmarshal(r.body, &s) != nil || s.NodeID == 0 && s.Name == "" || s.Health == "" {
			err = stranger(e.url, r.status)
		} else {
			err = c.pool.learn(e, &s)
		}
	}
	if err != nil {
		err.Outcome, err.RetrySafe = OutcomeNotApplied, true
	}
	return err
}

// learn compares an endpoint's cluster with the client's, and takes over the list of its members.
func (p *pool) learn(e *endpoint, s *Status) *Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case s.ClusterID == "" && p.cluster == "":
		p.retention = s.retention()
		return nil // send the call: the node answers that it is not ready
	case s.ClusterID == "":
		return &Error{
			Code: codeBootstrapping, Title: "The node has not joined a cluster", Endpoint: e.url,
			Status: http.StatusServiceUnavailable,
			Detail: fmt.Sprintf("%s has not joined a cluster yet: %s.", e.url,
				strings.TrimSuffix(s.Reason, ".")),
			Next: "Send the request to another node.",
		}
	case p.cluster == "":
		p.cluster = s.ClusterID
	case p.cluster != s.ClusterID:
		return &Error{
			Code: CodeOtherCluster, Title: "The node belongs to another cluster", Endpoint: e.url,
			Detail: fmt.Sprintf("%s belongs to cluster %s, but this client uses cluster %s.", e.url,
				s.ClusterID,
				p.cluster),
			Next: "Check the endpoints. A restored or recreated cluster has a new ID: create a new " +
				"client for it.",
		}
	}
	e.node, e.member = s.NodeID, time.Now()
	p.retention = s.retention()
	// A node that was removed or is behind has an old list of members.
	if !p.fixed && s.Health != "quarantined" && s.Applied >= p.applied {
		p.applied = s.Applied
		scheme, _, _ := strings.Cut(e.url, "://")
		if p.tlsOnly {
			scheme = "https"
		}
		p.follow(scheme, s.Members)
	}
	if (s.Health == codeNoLeader || s.Health == codeQuarantined) && len(p.all) > 1 {
		// It would refuse the call only after its time is up. The next round asks it anyway.
		return &Error{
			Code: s.Health, Title: "Node unavailable", Endpoint: e.url, useless: true,
			Status: http.StatusServiceUnavailable,
			Detail: fmt.Sprintf("%s is unavailable: %s.", e.url, strings.TrimSuffix(s.Reason, ".")),
			Next:   "Retry the request.",
		}
	}
	return nil
}

func (s *Status) retention() time.Duration {
	return time.Duration(s.Settings["request_retention_ms"]) * time.Millisecond
}

// Retention returns the cluster's retention period: how long it stores the reply to a write with an
// idempotency key. A later retry is executed as a new write. Retention returns 0 until a node has
// responded.
func (c *Client) Retention() time.Duration {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	return c.pool.retention
}

// follow adds the members' addresses to the endpoints, and removes those of former members. It
// adds no non-voter, so that one that hangs delays only the callers that have chosen it.
func (p *pool) follow(scheme string, members []Member) {
	told := map[string]uint64{}
	for _, m := range members {
		if m.HTTP == "" || m.NonVoter {
			continue
		}
		told[m.url(scheme)] = m.ID
	}
	known := map[string]bool{}
	met := map[uint64]bool{} // by an address that was given
	for _, e := range p.all {
		met[e.node] = met[e.node] || e.given
	}
	p.all = slices.DeleteFunc(p.all, func(e *endpoint) bool {
		return !e.given && (told[e.url] == 0 || met[told[e.url]])
	})
	for _, e := range p.all {
		known[e.url] = true
	}
	var urls []string
	for url, id := range told {
		if !known[url] && !met[id] {
			urls = append(urls, url)
		}
	}
	slices.Sort(urls)
	for _, url := range urls {
		p.all = append(p.all, &endpoint{url: url})
	}
}

// url is where a member is reached, by the scheme of the endpoint that named it. A member that says
// http may stand behind a server that speaks TLS for it; one that says https means it.
func (m *Member) url(scheme string) string {
	said, bare, ok := strings.Cut(m.HTTP, "://")
	if !ok {
		bare = m.HTTP
	} else if said == "https" {
		scheme = said
	}
	return scheme + "://" + strings.TrimRight(bare, "/")
}
