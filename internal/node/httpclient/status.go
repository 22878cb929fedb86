package httpclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
)

// StatusTimeout is how long Status waits for a node.
const StatusTimeout = 2 * time.Second

// ErrUnauthenticated means that a node has answered 401.
var ErrUnauthenticated = errors.New("the token is missing, or is not in the node's tokens file")

// Status returns the status of the node at a base URL. It makes one attempt.
func Status(ctx context.Context, url string, c Credentials) (*api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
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
		_ = json.NewDecoder(io.LimitReader(reply.Body, 1<<20)).Decode(&problem) // it may be a proxy's
		switch problem.Code {
		case "tls_required":
			return nil, errors.New("requires TLS")
		case "foreign_host":
			return nil, errors.New("does not accept this host name: start it with --hostname")
		}
		return nil, fmt.Errorf("unexpected response %s", reply.Status)
	}
	var s api.Status
	if err := json.NewDecoder(io.LimitReader(reply.Body, 16<<20)).Decode(&s); err != nil {
		return nil, errors.New("the response is not the JSON status of a drystone node")
	}
	return &s, nil
}
