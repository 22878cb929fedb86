package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/base/process"
)

// node is a cluster of one process with default settings, in a temporary directory.
type node struct {
	dir, address string
	process      *process.Process
	client       *http.Client
}

var starter = process.NewStarter()

// start returns a node that takes writes. The caller must call close.
func start(ctx context.Context, binary string) (*node, error) {
	free, err := ports.Free(2)
	if err != nil {
		return nil, err
	}
	n := &node{
		address: ports.Loopback(free[0]),
		client:  &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}},
	}
	if n.dir, err = os.MkdirTemp("", "drystone-interference-"); err != nil {
		return nil, err
	}
	n.process, err = starter.Start(exec.Command(binary, "serve", "--id", "1",
		"--cluster", ports.Loopback(free[1]), "--http", n.address, "--dir", n.dir), nil)
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(n.dir))
	}
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		// A TTL is refused until the cluster version is raised.
		if err = n.write(ctx, "PUT /v1/kv/ready?ttl=1ms", value); err == nil {
			return n, nil
		}
		if ctx.Err() != nil || !n.process.Running() || time.Since(began) > 30*time.Second {
			n.close()
			return nil, fmt.Errorf("the node did not become ready: %w", err)
		}
	}
}

func (n *node) close() {
	if err := errors.Join(n.process.Kill(), os.RemoveAll(n.dir)); err != nil {
		fmt.Fprintln(os.Stderr, "interference: cannot kill a node or remove its directory:", err)
	}
	n.client.CloseIdleConnections()
}

// open sends a request such as "GET /v1/watch", and returns the body of a successful response.
func (n *node) open(ctx context.Context, route, body string) (io.ReadCloser, error) {
	method, path, _ := strings.Cut(route, " ")
	url := "http://" + n.address + path
	r, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if strings.HasPrefix(body, "{") {
		r.Header.Set("Content-Type", "application/json")
	}
	response, err := n.client.Do(r)
	if err != nil {
		return nil, err
	}
	if response.StatusCode >= http.StatusMultipleChoices {
		defer response.Body.Close()
		problem, _ := io.ReadAll(response.Body)
		return nil, fmt.Errorf("%s: %s", route, problem)
	}
	return response.Body, nil
}

// write sends a request, and discards a successful response.
func (n *node) write(ctx context.Context, route, body string) error {
	response, err := n.open(ctx, route, body)
	if err != nil {
		return err
	}
	defer response.Close()
	_, err = io.Copy(io.Discard, response)
	return err
}

// measure adds the node's CPU time and the wall time of work to f.
func (n *node) measure(f *figures, work func() error) error {
	before, err := n.cpu()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := work(); err != nil {
		return err
	}
	after, err := n.cpu()
	f.cpu, f.took = f.cpu+after-before, f.took+time.Since(began)
	return err
}

// probe sends one write, and records its latency in f.
func (n *node) probe(ctx context.Context, f *figures, route string) error {
	began := time.Now()
	err := n.write(ctx, route, value)
	f.longest = max(f.longest, time.Since(began))
	return err
}

// cpu returns the CPU time of the node's threads. /proc/PID/stat counts in steps of 10 ms, which is
// too coarse for the small sizes.
func (n *node) cpu() (sum time.Duration, err error) {
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", n.process.ID()))
	for _, file := range files {
		var ns int64
		if text, err := os.ReadFile(file); err == nil { // else the thread has just ended
			if _, err := fmt.Sscan(string(text), &ns); err != nil {
				return 0, fmt.Errorf("%s: %w", file, err)
			}
		}
		sum += time.Duration(ns)
	}
	if sum == 0 {
		return 0, errors.New("the node's CPU time cannot be read: it needs Linux's /proc/PID/schedstat")
	}
	return sum, nil
}
