package httpclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// StatusTimeout is how long Status waits for a node after the lookup of its name, unless a Pace
// allows more.
const StatusTimeout = 2 * time.Second

// ErrUnauthenticated means that a node has answered 401.
var ErrUnauthenticated = errors.New("the token is missing, or is not in the node's tokens file")

var (
	errRequiresTLS = errors.New("requires TLS")
	errForeignHost = errors.New("does not accept this host name: start it with --hostname")
)

// otherServerError describes a response from a working HTTP server that is not a node.
type otherServerError string

func (e otherServerError) Error() string { return string(e) }

// Status returns the status of the node at a base URL. It makes one attempt at each address of
// the host, all at once, and prefers the status of a node that has a leader.
func Status(ctx context.Context, url string, c Credentials) (*api.Status, error) {
	type result struct {
		status *api.Status
		err    error
	}
	began := time.Now()
	each := c.ForEachAddress(ctx, url)
	lookup := time.Since(began)
	ctx, cancel := c.Pace.withTimeout(ctx)
	defer cancel()
	results := make(chan result, len(each))
	for _, c := range each {
		go func() {
			s, err := fetchStatus(ctx, url, c)
			if err == nil {
				c.Pace.observe(lookup, time.Since(began)-lookup)
			}
			results <- result{s, err}
		}()
	}
	var best result
	for range each {
		r := <-results
		switch {
		case r.err == nil && r.status.LeaderID != 0:
			return r.status, nil
		case r.err == nil && (best.status == nil || best.status.ClusterID == ""):
			best = r
		case best.status == nil && (best.err == nil || isDialError(best.err)):
			best = r
		}
	}
	return best.status, best.err
}

// isDialError reports whether a request failed before it had a connection.
func isDialError(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

func fetchStatus(ctx context.Context, url string, c Credentials) (*api.Status, error) {
	reply, err := Do(ctx, http.MethodGet, url+"/v1/status", c, nil)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	if reply.StatusCode == http.StatusUnauthorized {
		return nil, ErrUnauthenticated
	}
	if reply.StatusCode != http.StatusOK {
		var problem struct{ Code string }
		// A decoding error is ignored, because the response may come from a proxy.
		_ = json.NewDecoder(io.LimitReader(reply.Body, 1<<20)).Decode(&problem)
		switch problem.Code {
		case "tls_required":
			return nil, errRequiresTLS
		case "foreign_host":
			return nil, errForeignHost
		}
		if reply.StatusCode < http.StatusInternalServerError && problem.Code == "" {
			return nil, otherServerError("unexpected response " + reply.Status)
		}
		return nil, fmt.Errorf("unexpected response %s", reply.Status)
	}
	var s api.Status
	if err := json.NewDecoder(io.LimitReader(reply.Body, 16<<20)).Decode(&s); err != nil {
		return nil, otherServerError("the response is not the JSON status of a drystone node")
	}
	// Closing a connection with unread bytes would reset it.
	_, _ = io.CopyN(io.Discard, reply.Body, 1<<10)
	return &s, nil
}
