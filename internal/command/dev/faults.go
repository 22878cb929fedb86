package dev

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
	"github.com/drystone-store/drystone/internal/protocol/idempotency"
)

// selfActionTimeout is how long a node waits for the response when it asks the supervisor to kill,
// stop or pause its own process.
const selfActionTimeout = 200 * time.Millisecond

// Supervisor returns the supervisor of the dev cluster in dir, for a node of that cluster.
func (p Program) Supervisor(dir string) faultlease.Supervisor { return supervisorClient{p, dir} }

// supervisorClient forwards a node's requests to the control socket.
type supervisorClient struct {
	program Program
	dir     string
}

func (s supervisorClient) Process(lease string) faults.ProcessFunc {
	return func(ctx context.Context, action faults.ProcessAction) (replayed bool, err error) {
		if !action.Wait {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, selfActionTimeout)
			defer cancel()
		}
		method := http.MethodPost
		if action.Check {
			method = http.MethodGet
		}
		query := url.Values{"key": {action.Key}, "request": {action.Request}, "lease": {lease}}
		route := fmt.Sprintf("/%d/%s?%s", action.Node, action.Do, query.Encode())
		var result actionResult
		err = s.call(ctx, method, route, &result)
		switch {
		case result.KeyReused:
			return false, idempotency.ErrKeyReused
		case result.TableFull:
			return false, idempotency.ErrTableFull
		}
		return result.Replayed, err
	}
}

func (s supervisorClient) RenewLease(ctx context.Context, lease string) error {
	return s.call(ctx, http.MethodPut, "/lease?lease="+url.QueryEscape(lease), &struct{}{})
}

func (s supervisorClient) EndLease(ctx context.Context, lease string) error {
	return s.call(ctx, http.MethodDelete, "/lease?lease="+url.QueryEscape(lease), &struct{}{})
}

// call is like Client.call, but returns an error for the user as a *faults.ProcessError.
func (s supervisorClient) call(ctx context.Context, method, route string, result any) error {
	c, err := s.program.NewClient(s.dir)
	if err != nil {
		return err
	}
	err = c.call(ctx, method, route, result)
	if f, ok := errors.AsType[*failure.Error](err); ok {
		name := s.program.Name
		return &faults.ProcessError{
			Detail: words.OfProgram(name, f.Text), Next: words.OfProgram(name, f.Next),
		}
	}
	return err
}

// FaultRequest is a request to a node's /v1/faults.
type FaultRequest struct {
	Method  string     // GET lists the faults, POST injects a fault, DELETE heals faults
	ID      string     // for DELETE, the ID of the fault to heal; "" heals all faults
	Fault   *api.Fault // for POST, the fault to inject
	Token   string
	Timeout time.Duration
}

// FaultResponse is a node's response to a FaultRequest.
type FaultResponse struct {
	Faults []api.Fault `json:"faults"`
	Silent []uint64    `json:"silent"` // nodes that did not respond

	Body []byte `json:"-"` // the response as it was received
	Curl string `json:"-"` // a curl command that sends the same request
}

// Faults lists, injects or heals faults. It sends the request to the first running node, which
// forwards it to the other nodes.
func (c *Client) Faults(ctx context.Context, r FaultRequest) (*FaultResponse, error) {
	var cluster clusterInfo
	if err := c.call(ctx, http.MethodGet, "/", &cluster); err != nil {
		return nil, err
	}
	i := slices.IndexFunc(cluster.Nodes, func(n NodeInfo) bool { return n.State == stateRunning })
	if i < 0 {
		return nil, failure.New("no node of the dev cluster is running").
			WithNext("Start one with `drystone dev start N%s`.", c.program.dirFlag(c.Dir))
	}
	target := cluster.Nodes[i].HTTP + "/v1/faults"
	if r.ID != "" {
		target += "/" + url.PathEscape(r.ID)
	}
	curl := "curl "
	var body []byte
	switch {
	case r.Fault != nil:
		var err error
		if body, err = encodeFault(r.Fault); err != nil {
			return nil, err
		}
		curl += "-d " + words.Shell(string(body)) + " "
	case r.Method == http.MethodDelete:
		curl += "-X DELETE "
	}
	response, err := r.send(ctx, "http://"+target, body)
	if err != nil {
		return nil, err
	}
	response.Curl = curl + words.Shell(target)
	return response, nil
}

// encodeFault validates a fault and encodes it as JSON. It omits the fields "id" and "text", which
// the node fills in.
func encodeFault(f *api.Fault) ([]byte, error) {
	if mistake := f.Mistake(); mistake != "" {
		return nil, failure.Usage("%s", strings.TrimSuffix(mistake, "."))
	}
	text, err := json.Marshal(f)
	return bytes.Replace(text, []byte(`"id":"","text":"",`), nil, 1), err
}

func (r FaultRequest) send(ctx context.Context, url string, body []byte) (*FaultResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	reply, err := httpclient.Do(ctx, r.Method, url, httpclient.Credentials{Token: r.Token}, body)
	if err != nil {
		return nil, failure.New("%s: %s", url, httpclient.FormatError(err))
	}
	defer reply.Body.Close()
	text, err := io.ReadAll(io.LimitReader(reply.Body, 1<<20))
	if err != nil {
		return nil, failure.New("%s: %s", url, httpclient.FormatError(err))
	}
	response := &FaultResponse{Body: text}
	if reply.StatusCode == http.StatusOK && json.Unmarshal(text, response) == nil {
		return response, nil
	}
	var problem struct{ Detail, Next string }
	if json.Unmarshal(text, &problem) != nil || problem.Detail == "" {
		return nil, failure.New("%s: unexpected response %s", url, reply.Status)
	}
	return nil, failure.New("%s", strings.TrimSuffix(problem.Detail, ".")).WithNext("%s", problem.Next)
}
