package httpclient

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/api"
)

// StatusTimeout is how long Status waits for a node.
const StatusTimeout = 2 * time.Second

// Status returns the status of the node at a base URL. It makes one attempt.
func Status(ctx context.Context, url, token string) (*api.Status, error) {
	ctx, cancel := context.WithTimeout(ctx, StatusTimeout)
	defer cancel()
	reply, err := Do(ctx, http.MethodGet, url+"/v1/status", token, nil)
	if err != nil {
		return nil, err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("unexpected response %s", reply.Status)
	}
	var s api.Status
	if err := json.NewDecoder(io.LimitReader(reply.Body, 16<<20)).Decode(&s); err != nil {
		return nil, errors.New("the response is not the JSON status of a drystone node")
	}
	return &s, nil
}
