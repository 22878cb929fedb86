package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

// DefaultEndpoints are the nodes of a development cluster on this machine.
var DefaultEndpoints = []string{
	"http://127.0.0.1:12380", "http://127.0.0.1:22380", "http://127.0.0.1:32380",
}

// DefaultTimeout is the longest time of a call, unless Options or the context of the call set
// another.
const DefaultTimeout = 10 * time.Second

// Options are the settings of a client. The zero value is for the development cluster.
type Options struct {
	// Endpoints are addresses of nodes: host:port, or URLs, with the path at which a node is mounted
	// in somebody's own server. Any node takes any call, and names the others. None:
	// DefaultEndpoints.
	Endpoints []string
	// Fixed uses only the endpoints given, and not those that the cluster names. Set it behind a load
	// balancer, or if the advertised addresses cannot be reached from here.
	Fixed bool
	// Cluster is the id of the cluster. The client sends nothing to nodes of another one. "": the
	// cluster of the first node that answers.
	Cluster string
	Token   string // sent as a bearer token; "" for none
	// Timeout is the longest time of a call with all its repeats. Its context can end it earlier. 0:
	// DefaultTimeout.
	Timeout time.Duration
	HTTP    *http.Client // the client uses a copy; nil: a new one with a connection pool
	// KeepReplies leaves large replies in the cluster until the next write or FreeReplies, so that a
	// program can retry a write under Meta.RequestID if it fails to deliver the result. false: a reply
	// above 256 KiB is freed before its call returns, and Close frees those above 1 KiB.
	KeepReplies bool
}

// Client calls a cluster. Many goroutines can use it at the same time. It starts no goroutine; only
// a Session has a timer.
type Client struct {
	pool    pool
	token   string
	timeout time.Duration
	http    *http.Client
	doubts  doubts

	keepReplies bool
}

// New returns a client, which connects when it is first used. The error says which option is wrong:
// an endpoint that is no address, or a negative timeout.
func New(o Options) (*Client, error) {
	c := &Client{token: o.Token, timeout: o.Timeout, keepReplies: o.KeepReplies}
	if c.timeout < 0 {
		return nil, errors.New("the timeout is negative")
	}
	if c.timeout == 0 {
		c.timeout = DefaultTimeout
	}
	if len(o.Endpoints) == 0 {
		o.Endpoints = DefaultEndpoints
	}
	c.pool.fixed, c.pool.cluster = o.Fixed, o.Cluster
	for _, e := range o.Endpoints {
		normal, err := normalEndpoint(e)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(c.pool.urls(), normal) {
			c.pool.all = append(c.pool.all, &endpoint{url: normal, given: true})
		}
	}
	c.http = newHTTP(o.HTTP)
	return c, nil
}

func normalEndpoint(e string) (string, error) {
	full := strings.TrimSpace(e)
	if !strings.Contains(full, "://") {
		full = "http://" + full
	}
	u, err := url.Parse(full)
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") ||
		u.RawQuery != "" || u.Fragment != "" || u.User != nil {
		return "", fmt.Errorf("the endpoint %q is no address: write host:port, or a URL such as "+
			"http://host:port/path", e)
	}
	// If one character of the endpoint should be escaped and is not, net/http escapes the whole path
	// again, and loses an escaped slash in the name of a stack.
	host := url.URL{Scheme: u.Scheme, Host: u.Host}
	return host.String() + strings.TrimRight(u.EscapedPath(), "/"), nil
}

// Endpoints returns the addresses in use, as URLs: those given, and those that the cluster has
// named.
func (c *Client) Endpoints() []string { return c.pool.urls() }

// Close frees the large replies that the cluster keeps for this client, as FreeReplies does, for a
// second at most. Then it closes idle connections.
func (c *Client) Close() {
	if !c.keepReplies {
		ctx, cancel := context.WithTimeout(context.Background(), freeTimeout)
		defer cancel()
		_ = c.FreeReplies(ctx) // what is left expires with the retention
	}
	c.http.CloseIdleConnections()
}

// NewKey returns a fresh Idempotency-Key. Its 128 random bits make it unique.
func NewKey() string { return rand.Text() }
