package client

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

// verifyEndpoint requests an endpoint's node and cluster IDs before a call is sent to it. Another
// cluster does not have the call's key or session, and would execute a retried write again. The
// response also lists the members. If verifyEndpoint returns an error, no part of the call was
// sent.
func (c *Client) verifyEndpoint(ctx context.Context, e *endpoint, timeout time.Duration) *Error {
	_, err := c.identify(ctx, e, timeout)
	if err == nil || err.lacksMajority {
		c.startRefresher()
	}
	if err != nil {
		err.Outcome, err.RetrySafe = OutcomeNotApplied, true
	}
	return err
}

// identify returns the status of an endpoint, and updates the pool from it.
func (c *Client) identify(ctx context.Context, e *endpoint, timeout time.Duration) (
	*Status, *Error,
) {
	// The node reports if a proxy has removed both of these headers: see attempt.dropsHeaders.
	k := &call{
		method: http.MethodGet, path: "/v1/status", contentType: jsonType, requiresType: true,
	}
	a := newAttempt(k, e.url, e, attemptPlan{timeout: timeout})
	r, err := c.exchange(mayDial(ctx), a)
	if err != nil {
		return nil, err
	}
	var s Status
	if json.Unmarshal(r.body, &s) != nil || s.NodeID == 0 && s.Name == "" || s.Health == "" {
		return nil, foreignResponse(e.url, r.status)
	}
	e.dropsHeaders.Store(r.wasBare)
	c.pool.measured(e, a.responseTime())
	return &s, c.pool.learn(e, &s)
}

// measured records that an endpoint has just answered a status request, and how long that took.
func (p *pool) measured(e *endpoint, roundTrip time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	e.roundTrip = roundTrip
	e.lastAnswer = time.Now()
}

// learn updates the pool from s, the status of endpoint e: it checks the cluster ID, and adopts the
// list of members. It returns an error if the call should not be sent to e now.
func (p *pool) learn(e *endpoint, s *Status) *Error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, sibling := range p.all {
		sibling.wasNode = sibling.wasNode || sibling.url == e.url
	}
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
		e.isForeign = true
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
	e.advertised = s.advertised()
	e.isForeign = false
	if !e.given || strings.HasSuffix(e.url, "://"+e.advertised) {
		p.sharesNetwork = true
	}
	p.retention = s.retention()
	if e.given && s.isCurrent() {
		p.givenFails = false
	}
	scheme, _, _ := strings.Cut(e.url, "://")
	if p.tlsOnly {
		scheme = "https"
	}
	switch {
	case p.fixed || s.Applied < p.applied: // a node that is behind has an old list of members
	// A quarantined node's list may be old too, but may be the only way to find the other nodes. So
	// add its members, and remove no endpoint.
	case s.Health == codeQuarantined:
		p.addMembers(scheme, s.Members)
	default:
		p.applied = s.Applied
		p.follow(scheme, s.Members)
	}
	if (s.Health == codeNoLeader || s.Health == codeQuarantined) && len(p.all) > 1 {
		// The node would reject the call only after a timeout, so try the others first. The next round of
		// attempts sends the call to this node anyway.
		return &Error{
			Code: s.Health, Title: "Node unavailable", Endpoint: e.url, lacksMajority: true,
			Status: http.StatusServiceUnavailable,
			Detail: fmt.Sprintf("%s is unavailable: %s.", e.url, strings.TrimSuffix(s.Reason, ".")),
			Next:   "Retry the request.",
		}
	}
	return nil
}

// advertised returns the address that the node itself advertises, without a scheme, or "".
func (s *Status) advertised() string {
	for _, m := range s.Members {
		if m.ID == s.NodeID {
			return m.address()
		}
	}
	return ""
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

// Advertised returns the URLs that the members advertise, including non-voters, as of the client's
// latest information. It sends no request. It returns nil until a node has responded, and with
// Options.Fixed. The URLs may belong to another network, as when the client uses a tunnel.
func (c *Client) Advertised() []string {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	return slices.Clone(c.pool.advertised)
}

// Fallbacks returns the URLs of the discovered endpoints if one of Options.Endpoints has failed,
// and none has been in service since. Otherwise it returns nil. Another process that was given the
// same endpoints may need the fallbacks to reach the cluster.
//
// Such a process cannot tell this cluster from another one. If the client connects through a
// tunnel, the members' addresses may lead to another cluster. So there are no fallbacks until a
// member has answered at an advertised address, and an address at which another cluster has
// answered is left out.
func (c *Client) Fallbacks() (urls []string) {
	c.pool.mu.Lock()
	defer c.pool.mu.Unlock()
	if !c.pool.givenFails || !c.pool.sharesNetwork {
		return nil
	}
	for _, e := range c.pool.all {
		if !e.given && !e.isForeign {
			urls = append(urls, e.url)
		}
	}
	return slices.Compact(urls)
}

// follow adds the members' addresses to the endpoints, and removes those of former members.
func (p *pool) follow(scheme string, members []Member) {
	p.advertised = nil
	for _, m := range members {
		if m.HTTP != "" {
			p.advertised = append(p.advertised, m.url(scheme))
		}
	}
	wanted := p.memberURLs(scheme, members)
	p.remove(func(e *endpoint) bool { return !e.given && !slices.Contains(wanted, e.url) })
	p.addMembers(scheme, members)
}

// addMembers adds the members' addresses that are not endpoints yet.
func (p *pool) addMembers(scheme string, members []Member) {
	for _, url := range p.memberURLs(scheme, members) {
		if !slices.ContainsFunc(p.all, func(e *endpoint) bool { return e.url == url }) {
			p.all = append(p.all, newEndpoint(url, false))
		}
	}
}

// memberURLs returns the sorted URLs of the members that need an endpoint. A member that has
// answered at one of Options.Endpoints needs none, unless its address has changed since. Non-voters
// get none either, so that a hung non-voter delays only the callers that have chosen it.
func (p *pool) memberURLs(scheme string, members []Member) (urls []string) {
	for _, m := range members {
		isGiven := slices.ContainsFunc(p.all, func(e *endpoint) bool {
			return e.given && e.node == m.ID && (e.advertised == "" || e.advertised == m.address())
		})
		if m.HTTP != "" && !m.NonVoter && !isGiven {
			urls = append(urls, m.url(scheme))
		}
	}
	slices.Sort(urls)
	return urls
}

// url returns the member's URL. The caller passes the scheme of the endpoint that listed the
// member. That scheme replaces an advertised http, because the member may be behind a proxy that
// terminates TLS. An advertised https is kept.
func (m *Member) url(scheme string) string {
	if strings.HasPrefix(m.HTTP, "https://") {
		scheme = "https"
	}
	return scheme + "://" + m.address()
}

// address returns the member's HTTP address without a scheme.
func (m *Member) address() string {
	address := m.HTTP
	if _, bare, ok := strings.Cut(address, "://"); ok {
		address = bare
	}
	return strings.TrimRight(address, "/")
}
