package dev

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// Client controls a running cluster through its control socket.
type Client struct {
	Dir string // absolute path of the cluster's directory

	program Program
	http    *http.Client
}

// NewClient returns a client for the cluster in a directory. It does not connect yet.
func (p Program) NewClient(dir string) (*Client, error) {
	dir, err := absDir(dir)
	if err != nil {
		return nil, err
	}
	locate := func() (string, func(), error) { return locateSocket(dir) }
	return &Client{Dir: dir, program: p, http: httpclient.Unix(locate, time.Minute)}, nil
}

// call sends a request to the control socket, and decodes the response into result.
func (c *Client) call(ctx context.Context, method, route string, result any) error {
	r, err := http.NewRequestWithContext(ctx, method, "http://dev"+route, nil)
	if err != nil {
		return err
	}
	reply, err := c.http.Do(r)
	if httpclient.IsTimeout(err) {
		return failure.New("the dev cluster in %s does not respond", c.Dir)
	}
	if err != nil {
		return c.program.notRunningError(c.Dir)
	}
	defer reply.Body.Close()
	body, err := io.ReadAll(io.LimitReader(reply.Body, 1<<20))
	if err != nil {
		return failure.New("the dev cluster in %s closed the connection before its response was complete",
			c.Dir)
	}
	if reply.StatusCode != http.StatusOK {
		var e controlError
		if json.Unmarshal(body, &e) != nil || e.Text == "" {
			return failure.New("the dev cluster in %s does not support the control request %s", c.Dir, route)
		}
		return failure.New("%s", e.Text).WithNext("%s", e.Next)
	}
	if json.Unmarshal(body, result) != nil {
		return failure.New("the dev cluster in %s sent an invalid response", c.Dir)
	}
	return nil
}

// Do executes an action such as "kill" or "pause" (see api.ProcessActions) on a node, and returns
// the node's new state. The argument node is a node ID or "leader".
func (c *Client) Do(ctx context.Context, node, action string) (info NodeInfo, err error) {
	err = c.call(ctx, http.MethodPost, "/"+node+"/"+action, &info)
	return info, err
}

// Down stops the cluster, and waits until the supervisor has released the directory's lock.
func (c *Client) Down(ctx context.Context) error {
	if err := c.call(ctx, http.MethodPost, "/down", &struct{}{}); err != nil {
		return err
	}
	timeout := time.NewTimer(cli.StopTimeout + 5*time.Second)
	defer timeout.Stop()
	poll := time.NewTicker(20 * time.Millisecond)
	defer poll.Stop()
	for {
		if unlock, err := c.program.lock(c.Dir); err == nil {
			unlock()
			return nil
		}
		select {
		case <-poll.C:
		case <-timeout.C:
			return failure.New("timed out waiting for the dev cluster in %s to stop; it is still running",
				c.Dir)
		}
	}
}

// Status is the output of `dev status`.
type Status struct {
	PID   int          `json:"pid"` // process ID of the supervisor
	Dir   string       `json:"dir"`
	Nodes []NodeStatus `json:"nodes"`
}

// NodeStatus is the state of a node's process, with the role and health that the node reports.
type NodeStatus struct {
	NodeInfo
	Role   string     `json:"role,omitempty"`
	Health api.Health `json:"health,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

// Status asks the supervisor for the state of each node's process, and then asks each running node
// for its Raft role and health.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	var status Status // the supervisor sends a clusterInfo, which fills in part of a Status
	if err := c.call(ctx, http.MethodGet, "/", &status); err != nil {
		return nil, err
	}
	var wg sync.WaitGroup
	for i := range status.Nodes {
		n := &status.Nodes[i]
		if n.State != stateRunning {
			continue
		}
		wg.Go(func() {
			if s, err := httpclient.Status(ctx, n.URL(), anonymous); err == nil {
				n.Role, n.Health, n.Reason = s.Role, s.Health, s.Reason
			} else if errors.Is(err, httpclient.ErrUnauthenticated) {
				n.Reason = "requires a token"
			} else {
				n.Reason = "no response"
			}
		})
	}
	wg.Wait()
	return &status, nil
}
