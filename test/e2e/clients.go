package e2e

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// NewClient returns a client that uses only the given endpoints.
func NewClient(t *testing.T, timeout time.Duration, endpoints ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{Endpoints: endpoints, Fixed: true, Timeout: timeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// SecureClient returns a client that knows one node, and discovers the others.
func SecureClient(t *testing.T, n *proc.Node, config *tls.Config, token string) *client.Client {
	c, err := client.New(client.Options{
		Endpoints: []string{n.HTTP}, TLS: config, Token: token, Timeout: proc.Timeout,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// DialRESP connects to a node's Redis port. The caller closes the connection.
func DialRESP(t *testing.T, n *proc.Node) *respclient.Conn {
	t.Helper()
	conn, err := respclient.Dial(n.RESP, proc.Timeout)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// PushValue pushes one value to a stack.
func PushValue(c *client.Client, stack, value string, o client.WriteOptions) (
	client.Pushed, error,
) {
	return c.Push(context.Background(), stack, [][]byte{[]byte(value)},
		client.PushOptions{WriteOptions: o})
}

// Route returns the URL of a stack or key at a node. kind is "stacks" or "kv".
func Route(n *proc.Node, kind, name string) string {
	return n.URL() + "/v1/" + kind + "/" + url.PathEscape(name)
}

// GetKey reads a key, and retries on server errors.
func GetKey(t *testing.T, n *proc.Node, key string) (int, string, http.Header) {
	t.Helper()
	return Retry(t, func() (int, string, http.Header) { return Get(Route(n, "kv", key)) })
}

// Items returns all values of a stack, from the top down, or nil if the stack does not exist.
func Items(t *testing.T, url, stack string) (all []string) {
	t.Helper()
	for {
		var page struct {
			Values []string
			Size   int
		}
		status, body, _ := Retry(t, func() (int, string, http.Header) {
			return Get(fmt.Sprintf("%s/v1/stacks/%s/items?offset=%d&limit=1000", url, stack, len(all)))
		})
		if status == http.StatusNotFound {
			return nil
		}
		if err := json.Unmarshal([]byte(body), &page); err != nil {
			t.Fatalf("items: %v: %s", err, body)
		}
		all = append(all, page.Values...)
		if len(all) >= page.Size || len(page.Values) == 0 {
			return all
		}
	}
}

// PushNumbered pushes to the stack "session" as request number seq of a session, and retries on
// server errors.
func PushNumbered(t *testing.T, node, session string, seq int) (status int, body string) {
	t.Helper()
	status, body, _ = Retry(t, func() (int, string, http.Header) {
		r, err := http.NewRequest(http.MethodPost, node+"/v1/stacks/session/push",
			strings.NewReader(fmt.Sprint("s", seq)))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Drystone-Session", session)
		r.Header.Set("Drystone-Seq", fmt.Sprint(seq))
		return Send(r)
	})
	return status, body
}

// Fill pushes values until their total size is about bytes. The parameter each is the approximate
// size of one value. Eight clients push concurrently, to the stacks STACK-0 to STACK-7.
func Fill(t *testing.T, url, stack string, bytes, each int) {
	t.Helper()
	const clients = 8
	var wait sync.WaitGroup
	value := strings.Repeat("v", each-16)
	for c := range clients {
		wait.Go(func() {
			for i := c; i < (bytes+each-1)/each; i += clients {
				key := fmt.Sprintf("%s-%08d", stack, i)
				status, body, _ := Retry(t, func() (int, string, http.Header) {
					return Post(fmt.Sprintf("%s/v1/stacks/%s-%d/push", url, stack, c), key, key+value)
				})
				if status != http.StatusOK {
					t.Errorf("push %s: %d %s", key, status, body)
					return
				}
			}
		})
	}
	wait.Wait()
}

// OpenJournal opens a drystone.Log whose state is the concatenation of its commands. propose
// returns the state after a command.
func OpenJournal(t *testing.T, o drystone.Options) (propose func(command string) string) {
	journal, err := drystone.OpenLog(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { journal.Close() })
	go func() {
		var state []byte
		for e := range journal.Committed() {
			switch {
			case e.Restore != nil:
				state, _ = io.ReadAll(e.Restore)
			case e.Save != nil:
				e.Save.Write(state)
			default:
				state = append(state, e.Command...)
				e.Reply(state)
			}
		}
	}()
	return func(command string) string {
		state, err := journal.Propose(t.Context(), []byte(command))
		if err != nil {
			t.Fatal(err)
		}
		return string(state)
	}
}

// IsClosed reports whether a channel is closed, without blocking.
func IsClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
