package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/load"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/bench"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

var value = bytes.Repeat([]byte("x"), load.ValueBytes)

// drystoneServer is a cluster of `drystone serve`.
type drystoneServer struct {
	*cluster
	credentials httpclient.Credentials
	binary      string // the binary to run; "" for options.drystone
	controlled  bool   // the nodes run in storeMode, and so answer RPCs
	resp        bool   // the nodes serve the Redis protocol too
	keyed       bool   // requests that bypass the Go client get idempotency keys

	// proxies has the addresses, in the order of node IDs, of the proxies through which the nodes
	// reach each other. It is nil if they connect directly.
	proxies []string
}

func measureDrystone(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serve(ctx); err != nil {
		return err
	}
	return measureServer(ctx, t, s)
}

func measureIdleDrystone(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster, resp: true}
	if err := s.serve(ctx); err != nil {
		return err
	}
	t.offerIdle()
	return s.settle(ctx)
}

// measureSecureDrystone uses TLS for clients and between the nodes, and a token.
func measureSecureDrystone(ctx context.Context, t *trial) error {
	s := &drystoneServer{cluster: t.cluster}
	if err := s.serveSecurely(ctx); err != nil {
		return err
	}
	return measureServer(ctx, t, s)
}

// serveSecurely is like serve, with new certificates and a token.
func (s *drystoneServer) serveSecurely(ctx context.Context) error {
	dir := filepath.Join(s.dir, "certs")
	token, err := exec.CommandContext(ctx, s.drystone, "cert", "init", dir).Output()
	if err != nil {
		return fmt.Errorf("cert init: %w", err)
	}
	s.credentials.Token = strings.TrimSpace(string(token))
	if s.credentials.TLS, err = certs.ClientConfig(dir, ""); err != nil {
		return err
	}
	return s.serve(ctx, "--certs", dir)
}

// serve starts the nodes, and waits for a leader.
func (s *drystoneServer) serve(ctx context.Context, flags ...string) error {
	return s.start(ctx, func(n *node) []string {
		program := []string{cmp.Or(s.binary, s.drystone)}
		if s.controlled || s.profileDir != "" {
			program = []string{s.self, storeMode, n.control}
		}
		peers := []string{"--cluster", strings.Join(s.peers(), ",")}
		if s.proxies != nil {
			peers = []string{"--cluster", strings.Join(s.proxies, ","), "--peer", n.Peer,
				"--advertise-peer", s.proxies[n.ID-1]}
		}
		command := slices.Concat(program, n.ServeArgs(peers...), flags)
		if s.resp {
			command = append(command, "--resp", n.RESP)
		}
		if s.region != nil {
			command = append(command, "--insecure-bind") // only other zones can reach the peer address
		}
		return command
	}, func(n *node) bool { return s.leads(ctx, n) })
}

// awaitApplied waits until every running node knows a leader and has applied its log.
func (s *drystoneServer) awaitApplied(ctx context.Context) error {
	return s.await(ctx, "the nodes to apply their logs", func() bool {
		return !slices.ContainsFunc(s.running(), func(n *node) bool {
			status := s.status(ctx, n)
			return status.LeaderID == 0 || status.Applied < status.LastIndex
		})
	})
}

// awaitUpgraded waits until a new cluster has upgraded from version 1 to the version of its binary,
// and then calls awaitApplied. Before the upgrade, a cluster refuses TTLs and transactions.
func (s *drystoneServer) awaitUpgraded(ctx context.Context) error {
	if err := s.await(ctx, "the cluster version", func() bool {
		return s.status(ctx, s.nodes[0]).ClusterVersion > 1
	}); err != nil {
		return err
	}
	return s.awaitApplied(ctx)
}

// status returns a node's status, or the zero value if the node does not answer.
func (s *drystoneServer) status(ctx context.Context, n *node) api.Status {
	scheme := "http://"
	if s.credentials.TLS != nil {
		scheme = "https://"
	}
	status, err := httpclient.Status(ctx, scheme+n.HTTP, s.credentials)
	if err != nil {
		return api.Status{}
	}
	return *status
}

func (s *drystoneServer) leads(ctx context.Context, n *node) bool {
	return s.status(ctx, n).Role == "leader"
}

// warm prepares a new cluster for measurements.
func (s *drystoneServer) warm(ctx context.Context) error {
	if err := s.awaitUpgraded(ctx); err != nil {
		return err
	}
	leads := func(n *node) bool { return s.leads(ctx, n) }
	if err := hastenSpares(ctx, s.cluster, leads); err != nil {
		return err
	}
	fill := func() error { return fillKeys(ctx, s.cluster, s) }
	return warmUp(fill, func() error { return s.settle(ctx) })
}

func (s *drystoneServer) settle(ctx context.Context) error { return awaitSpares(ctx, s.cluster) }

// hastenSpares restarts a new cluster of drystone, so that each node preallocates its next log
// segment (the spare) sooner. After its first start a node delays that work by seconds, which would
// be a large part of a round. After a restart there is no such delay.
func hastenSpares(ctx context.Context, c *cluster, leads func(*node) bool) error {
	for _, step := range []func(*node) error{(*node).kill, (*node).start} {
		for _, n := range c.nodes {
			if err := step(n); err != nil {
				return err
			}
		}
	}
	return c.findLeader(ctx, leads)
}

// awaitSpares waits until each node has preallocated its next log segment. A new node does so some
// seconds after its start.
func awaitSpares(ctx context.Context, c *cluster) error {
	return c.await(ctx, "the spare log segments", func() bool {
		return !slices.ContainsFunc(c.running(), func(n *node) bool {
			_, err := os.Stat(filepath.Join(n.Dir, "spare"))
			return err != nil
		})
	})
}

// request is an HTTP request that a caller sends on a connection of its own, without the Go client.
type request struct {
	method, path string
	body         []byte
}

func (s *drystoneServer) connect(ctx context.Context, to *node, operation string, callers int) (
	[]load.Call, error,
) {
	if s.region != nil {
		return s.connectClient(ctx, to, operation, callers)
	}
	const key = "/v1/kv/" + bench.Number
	switch operation {
	case "put":
		return s.connectBare(ctx, to, callers, request{"PUT", key, value})
	case "get":
		return s.connectBare(ctx, to, callers, request{"GET", key, nil})
	case "mixed":
		each, err := s.prepare(ctx, to, callers, request{"GET", key, nil}, request{"PUT", key, value})
		var calls []load.Call
		for i, c := range each {
			calls = append(calls, mix(i, c[0], c[1]))
		}
		return calls, err
	case "push":
		return s.connectBare(ctx, to, callers, request{"POST", "/v1/stacks/stack/push", value})
	case "client":
		c, err := s.newClient(ctx, to, client.DefaultTimeout)
		return slices.Repeat([]load.Call{func(ctx context.Context, _ int) error {
			_, err := c.Push(ctx, "stack", [][]byte{value}, client.PushOptions{})
			return err
		}}, callers), err
	}
	return nil, fmt.Errorf("drystone has no operation %q", operation)
}

// connectClient returns calls that share a Go client, for the operation "put" or "get".
func (s *drystoneServer) connectClient(
	ctx context.Context, to *node, operation string, callers int,
) ([]load.Call, error) {
	c, err := s.newClient(ctx, to, client.DefaultTimeout)
	return slices.Repeat([]load.Call{func(ctx context.Context, key int) (err error) {
		if operation == "get" {
			_, err = c.Get(ctx, keyNames[key], client.ReadOptions{})
		} else {
			_, err = c.Put(ctx, keyNames[key], value, client.PutOptions{})
		}
		return err
	}}, callers), err
}

// newClient returns a Go client of one node, which is closed when ctx ends.
func (s *drystoneServer) newClient(ctx context.Context, to *node, timeout time.Duration) (
	*client.Client, error,
) {
	c, err := client.New(client.Options{
		Endpoints: []string{to.HTTP}, Fixed: true, Timeout: timeout,
		Token: s.credentials.Token, TLS: s.credentials.TLS,
	})
	if err == nil {
		context.AfterFunc(ctx, c.Close)
	}
	return c, err
}

// connectBare returns calls that bypass the Go client. Each caller has an HTTP connection of its
// own, and each call sends the next of the requests, in rotation.
func (s *drystoneServer) connectBare(
	ctx context.Context, to *node, callers int, requests ...request,
) (calls []load.Call, _ error) {
	each, err := s.prepare(ctx, to, callers, requests...)
	for _, prepared := range each {
		sent := 0
		calls = append(calls, func(ctx context.Context, key int) error {
			call := prepared[sent%len(prepared)]
			sent++
			return call(ctx, key)
		})
	}
	return calls, err
}

// prepare opens a connection for each caller. In the result, element [i][j] is a call that sends
// requests[j] on the connection of caller i.
func (s *drystoneServer) prepare(
	ctx context.Context, to *node, callers int, requests ...request,
) ([][]load.Call, error) {
	access := bench.Access{
		Endpoints: []string{to.HTTP}, Token: s.credentials.Token, TLS: s.credentials.TLS,
		Timeout: client.DefaultTimeout,
	}
	each := make([][]load.Call, callers)
	for i := range each {
		conn, err := access.Dial(ctx, 0, time.Time{})
		if err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, func() { conn.Close() })
		for _, r := range requests {
			keyPrefix := ""
			if s.keyed {
				keyPrefix = rand.Text()
			}
			prepared := access.NewRequest(r.method, r.path, keyPrefix, r.body)
			each[i] = append(each[i], func(_ context.Context, key int) error {
				prepared.SetNumber(key)
				code, err := conn.Do(prepared)
				if err == nil && code != "" {
					return errors.New(code)
				}
				return err
			})
		}
	}
	return each, nil
}
