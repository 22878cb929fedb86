package client

import (
	"math/rand/v2"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// endpoint is an address of the cluster, and its last results. The pool's lock guards all fields
// but those of the first group, which never change, and dropsHeaders.
type endpoint struct {
	url     string
	given   bool         // by the caller, so its URL is never removed
	name    string       // the host of url, if that may have several addresses
	address string       // the one address of name for which this endpoint stands; "": any
	http    *http.Client // connects to address; nil if that is ""

	dropsHeaders atomic.Bool // the last status request has reached the node without its headers

	node         uint64    // the node that answered there; 0: not known
	advertised   string    // the address that this node advertised then; "": not known
	wasNode      bool      // a node has answered at url
	isForeign    bool      // the last node that answered there belongs to another cluster
	resolved     time.Time // when name was last looked up
	rediscovered time.Time // see mayRediscover

	roundTrip  time.Duration // an upper bound of the time for a small request; 0: not known
	lastAnswer time.Time

	member       time.Time     // when it was last known to belong to the cluster; zero: ask it first
	backoffUntil time.Time     // ask others before this time, if there are any
	backoff      time.Duration // its last backoff; 0 after a success
	busy         time.Time     // do not ask it before this time: it is overloaded or out of service
}

// An endpoint that fails gets a backoff, longer each time, while others can be asked.
const (
	minEndpointBackoff = 500 * time.Millisecond
	maxEndpointBackoff = 10 * time.Second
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

	advertised []string // see Client.Advertised
	givenFails bool     // a given endpoint has failed, and none has been in service since

	// A member has answered at an advertised address, so those addresses belong to this network.
	sharesNetwork bool

	retention time.Duration // of the answers to keys; 0: not told yet
}

func (p *pool) urls() (urls []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.all {
		urls = append(urls, e.url)
	}
	return slices.Compact(urls) // the addresses of a name are adjacent
}

// find returns the endpoint with a URL, or nil. Of the addresses of a name it prefers the one that
// answered last, and then one that has not failed.
func (p *pool) find(url string) *endpoint {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.current != nil && p.current.url == url {
		return p.current
	}
	var best *endpoint
	for _, e := range p.all {
		if e.url == url && (best == nil || best.member.IsZero() && !e.member.IsZero()) {
			best = e
		}
	}
	return best
}

// remove removes the matching endpoints, and closes the idle connections that only they use. The
// caller holds the lock.
func (p *pool) remove(matches func(*endpoint) bool) {
	p.all = slices.DeleteFunc(p.all, func(e *endpoint) bool {
		if !matches(e) {
			return false
		}
		e.closeIdleConnections()
		return true
	})
}

func (p *pool) closeIdleConnections() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, e := range p.all {
		e.closeIdleConnections()
	}
}

func (e *endpoint) closeIdleConnections() {
	if e.http != nil {
		e.http.CloseIdleConnections()
	}
}

// attribute records in an error the endpoint at which it occurred, which may be nil. If a node has
// answered there before, another server's answer probably comes from a proxy that is reloading.
func (p *pool) attribute(err *Error, e *endpoint) {
	p.mu.Lock()
	defer p.mu.Unlock()
	err.source = e
	err.isFromProxy = err.Code == CodeNotDrystone && e != nil && e.wasNode
}

func (p *pool) size() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}

// isAllForeign reports whether a node of another cluster was the last to answer at every endpoint.
func (p *pool) isAllForeign() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(p.all, func(e *endpoint) bool { return !e.isForeign })
}

// conditions returns what the time limits of an attempt at an endpoint depend on.
func (p *pool) conditions(e *endpoint) (endpoints int, retention, roundTrip time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all), p.retention, e.roundTrip
}

// answeredAt returns the time of an endpoint's last answer, or zero if it has never answered.
func (p *pool) answeredAt(e *endpoint) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return e.lastAnswer
}

// rotation is the order in which one call asks the endpoints. Each is asked once in a round.
type rotation struct {
	pool  *pool
	first *endpoint               // the first that was tried in this round, or nil
	tried []*endpoint             // the others; most calls have none
	out   []*endpoint             // not asked any more by this call
	later map[*endpoint]time.Time // not asked by this call before this time
	alone bool                    // busy ones are asked once, too

	unavailable []*endpoint // the nodes that have answered 503 in this round
}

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
	var soonest *endpoint // whose backoff ends first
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
		case !e.backoffUntil.After(now):
			return r.try(e), 0
		case soonest == nil || e.backoffUntil.Before(soonest.backoffUntil):
			soonest = e
		}
	}
	if soonest != nil && r.first == nil {
		return r.try(soonest), 0
	}
	return nil, wait
}

// again begins another round.
func (r *rotation) again() {
	r.first, r.tried, r.alone = nil, nil, false
	if len(r.out) > 0 {
		r.dropSiblings()
	}
}

// dropSiblings drops the other addresses of a dropped endpoint's name, if no node has ever answered
// at that name. A wrong port or certificate is then final, although an address refuses connections.
func (r *rotation) dropSiblings() {
	r.pool.mu.Lock()
	defer r.pool.mu.Unlock()
	for _, e := range r.pool.all {
		isSibling := func(out *endpoint) bool { return out.url == e.url }
		if !e.wasNode && !slices.Contains(r.out, e) && slices.ContainsFunc(r.out, isSibling) {
			r.drop(e)
		}
	}
}

// failed notes why an endpoint gave the call no result. Most pauses that a node asks for are for
// the same request, and not for others: one that came too late, say.
func (r *rotation) failed(e *endpoint, err *Error) {
	if r.later == nil {
		r.later = map[*endpoint]time.Time{}
	}
	r.later[e] = time.Now().Add(err.retryAfter)
	if err.Status == http.StatusServiceUnavailable && err.Code != CodeNotDrystone &&
		!err.lacksMajority {
		r.unavailable = append(r.unavailable, e)
	}
	r.pool.failed(e, err)
}

// drop leaves an endpoint out of the rest of the call.
func (r *rotation) drop(e *endpoint) { r.out = append(r.out, e) }

// succeeded notes that an endpoint has given a call its result, within a time.
func (p *pool) succeeded(e *endpoint, took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.current = e
	e.lastAnswer = time.Now()
	e.roundTrip = min(e.roundTrip, took)
	p.givenFails = p.givenFails && !e.given
	e.backoffUntil = time.Time{}
	e.busy = time.Time{}
	e.backoff = 0
}

// failed notes why an endpoint gave no result. One that gave no answer at all gets a backoff, and
// is asked which node it is before it gets another call, because another process may listen there
// by then.
func (p *pool) failed(e *endpoint, err *Error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.givenFails = p.givenFails || e.given
	switch err.Code {
	case codeOverload, codeDraining, codeBootstrapping, codeQuarantined, CodeNotDrystone:
		e.busy = now.Add(err.retryAfter)
	}
	if err.Status != 0 && err.Code != CodeNotDrystone && err.Code != CodeOtherCluster &&
		!err.isEndpointUnusable {
		return
	}
	e.member = time.Time{}
	e.backoff = min(max(minEndpointBackoff, 2*e.backoff), maxEndpointBackoff)
	e.backoffUntil = now.Add(e.backoff/2 + rand.N(e.backoff/2))
}

// leave notes that a watch has failed at the endpoint with a URL, which may ask for a backoff. The
// next call begins with another endpoint.
func (p *pool) leave(url string, retryAfter time.Duration) {
	e := p.find(url)
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.Index(p.all, e); i >= 0 {
		p.all[i].busy, p.current = time.Now().Add(retryAfter), p.all[(i+1)%len(p.all)]
	}
}

// turnFrom lets the next call begin with another endpoint, after a caller has left this one because
// it was silent for long. It gets no backoff, because it may still have answered.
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

// wasVerified reports whether an endpoint has answered as a member, and has not been silent since.
func (p *pool) wasVerified(e *endpoint) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !e.member.IsZero()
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
