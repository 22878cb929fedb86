package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// cluster is three nodes of one binary, in a temporary directory.
type cluster struct {
	dir    string
	http   []string // addresses, the leader's first
	nodes  []*process.Process
	access httpclient.Credentials
}

var starter = process.NewStarter()

func start(ctx context.Context, binary string, secure bool) (_ *cluster, err error) {
	const nodes = 3
	free, err := ports.Free(2 * nodes)
	if err != nil {
		return nil, err
	}
	c := &cluster{}
	if c.dir, err = os.MkdirTemp("", "drystone-compare-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			c.end()
		}
	}()
	serve := []string{"serve"}
	if secure {
		if err := c.initCerts(binary); err != nil {
			return nil, err
		}
		serve = append(serve, "--certs", c.dir)
	}
	var peers []string
	for i := range nodes {
		peers = append(peers, ports.Loopback(free[i]))
		c.http = append(c.http, ports.Loopback(free[nodes+i]))
	}
	for i := range nodes {
		id := strconv.Itoa(i + 1)
		args := slices.Concat(serve, []string{"--id", id, "--cluster", strings.Join(peers, ","),
			"--http", c.http[i], "--dir", filepath.Join(c.dir, id)})
		node, err := starter.Start(exec.Command(binary, args...), nil)
		if err != nil {
			return nil, err
		}
		c.nodes = append(c.nodes, node)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for _, address := range c.http {
		for !c.ready(ctx, address) {
			select {
			case <-ctx.Done():
				return nil, errors.New("the nodes did not become ready within a minute")
			case <-time.After(20 * time.Millisecond):
			}
		}
	}
	return c, c.putLeaderFirst(ctx)
}

// putLeaderFirst makes runs with few connections comparable: they would ask the leader in one run
// and a follower in another, which has to pass each write on.
func (c *cluster) putLeaderFirst(ctx context.Context) error {
	var s struct {
		Leader int `json:"leader_id"`
	}
	for s.Leader == 0 { // a node gets ready when it knows one, and may lose it
		reply, err := c.get(ctx, c.http[0], "/v1/status")
		if err != nil {
			return err
		}
		err = json.NewDecoder(reply.Body).Decode(&s)
		reply.Body.Close()
		if err != nil {
			return fmt.Errorf("decode a node's status: %w", err)
		}
	}
	c.http[0], c.http[s.Leader-1] = c.http[s.Leader-1], c.http[0]
	return nil
}

// initCerts makes the cluster's directory, which is still empty, its certificate directory.
func (c *cluster) initCerts(binary string) error {
	token, err := exec.Command(binary, "cert", "init", c.dir).Output()
	if err != nil {
		return fmt.Errorf("cert init: %w", err)
	}
	c.access.Token = strings.TrimSpace(string(token))
	c.access.TLS, err = certs.ClientConfig(c.dir, "")
	return err
}

func (c *cluster) get(ctx context.Context, address, path string) (*http.Response, error) {
	scheme := "http://"
	if c.access.TLS != nil {
		scheme = "https://"
	}
	return httpclient.Do(ctx, http.MethodGet, scheme+address+path, c.access, nil)
}

func (c *cluster) ready(ctx context.Context, address string) bool {
	reply, err := c.get(ctx, address, "/readyz")
	if err != nil {
		return false
	}
	reply.Body.Close()
	return reply.StatusCode == http.StatusOK
}

// cpu is the processor time that the nodes have taken so far.
func (c *cluster) cpu() (all time.Duration, err error) {
	const tick = time.Second / 100 // USER_HZ is 100 on every Linux that Go runs on
	for _, node := range c.nodes {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", node.ID()))
		if err != nil {
			return 0, err
		}
		// "pid (name) state …": the name may hold anything. utime and stime are fields 14 and 15.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		for _, text := range fields[11:13] {
			ticks, err := strconv.Atoi(text)
			if err != nil {
				return 0, err
			}
			all += time.Duration(ticks) * tick
		}
	}
	return all, nil
}

func (c *cluster) end() {
	for _, node := range c.nodes {
		if err := node.Kill(); err != nil {
			fmt.Fprintln(os.Stderr, "compare: cannot kill a node:", err)
		}
	}
	os.RemoveAll(c.dir)
}
