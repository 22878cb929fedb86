package client

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// scriptedLocalNode gives each attempt the next error of its script, and repeats the last one. An
// attempt with an unknown outcome lasts for its timeout.
type scriptedLocalNode struct {
	script     []*Error // nil for a success
	hasStopped bool
	keys       []string // of each attempt
}

func (n *scriptedLocalNode) HasOperation(string, bool) bool { return true }
func (n *scriptedLocalNode) HasStopped() bool               { return n.hasStopped }
func (n *scriptedLocalNode) IsRaisingVersion() bool         { return false }

func (n *scriptedLocalNode) CallOperation(
	ctx context.Context, _ string, _ []byte, _ bool, o CallOptions, timeout time.Duration,
) ([]byte, *Error) {
	n.keys = append(n.keys, o.Key)
	err := n.script[min(len(n.keys), len(n.script))-1]
	if err == nil {
		return []byte("7"), nil
	}
	if err.Outcome == OutcomeUnknown {
		ctxtime.Sleep(ctx, timeout)
	}
	return nil, new(*err)
}

// withLocalNode runs a test in virtual time, with a client that has already identified its node.
func withLocalNode(t *testing.T, node *scriptedLocalNode, test func(*testing.T, *Client)) {
	h := hosts{"a:1": inTurn(succeeds).respond}
	o := Options{Endpoints: []string{"a:1"}, Fixed: true, Local: node}
	inVirtualTime(t, h, o, func(t *testing.T, c *Client) {
		if _, err := c.Size(t.Context(), "s", ReadOptions{}); err != nil {
			t.Fatal(err)
		}
		test(t, c)
	})
}

var (
	localUnknown  = &Error{Status: 504, Code: codeOutcomeUnknown, Outcome: OutcomeUnknown}
	localNoLeader = &Error{Status: 503, Code: codeNoLeader, Outcome: OutcomeNotApplied}
	localRefusal  = &Error{Status: 503, Code: "sold_out", Outcome: OutcomeApplied, Refused: true}
)

func TestLocalWriteOutcomes(t *testing.T) {
	for name, row := range map[string]struct {
		script       []*Error
		wantErr      error
		wantAttempts int // 0 for any number
	}{
		"success":               {[]*Error{nil}, nil, 1},
		"refusal":               {[]*Error{localRefusal}, ErrRefused, 1},
		"no leader":             {[]*Error{localNoLeader}, ErrNotApplied, 0},
		"two losses":            {[]*Error{localUnknown, localUnknown, nil}, nil, 3},
		"a loss, and no leader": {[]*Error{localUnknown, localNoLeader}, ErrUnknown, 0},
		"stopped":               {[]*Error{localNoLeader}, ErrClosed, 1},
	} {
		t.Run(name, func(t *testing.T) {
			node := &scriptedLocalNode{script: row.script, hasStopped: row.wantErr == ErrClosed}
			withLocalNode(t, node, func(t *testing.T, c *Client) {
				began := time.Now()
				var result int
				err := c.Write(t.Context(), "operation", nil, &result)
				if err == nil && result != 7 {
					t.Errorf("the result is %d, want 7", result)
				}
				keys := node.keys
				if !errors.Is(err, row.wantErr) || row.wantAttempts != 0 && len(keys) != row.wantAttempts {
					t.Errorf("got %v after %d attempts", err, len(keys))
				}
				if len(slices.Compact(keys)) != 1 {
					t.Errorf("the attempts have different keys: %q", keys)
				}
				e, _ := errors.AsType[*Error](err)
				want := c.Retention() - time.Since(began)
				if errors.Is(err, ErrUnknown) && e.RepeatWithin != want {
					t.Errorf("RepeatWithin is %v, want %v", e.RepeatWithin, want)
				}
			})
		})
	}
}

// If the caller made the first attempt of a retry, its refusal would hide the earlier call.
func TestLocalRetryKeepsTheUnknownOutcome(t *testing.T) {
	node := &scriptedLocalNode{script: []*Error{localUnknown, localNoLeader}}
	withLocalNode(t, node, func(t *testing.T, c *Client) {
		isDirect := func(key string) bool {
			return c.BeginLocal(t.Context(), new(LocalWrite), key, time.Now())
		}
		err := c.With(Once("key")).Write(t.Context(), "operation", nil, nil)
		if !errors.Is(err, ErrUnknown) || isDirect("key") {
			t.Fatalf("the retry after %v must leave its first attempt to the client", err)
		}
		_ = c.With(Once("other")).Write(t.Context(), "operation", nil, nil) // It is refused.
		if isDirect("key") || !isDirect("other") {
			t.Error("only the write with the unknown outcome must leave its first attempt to the client")
		}
	})
}

func TestLocalRetryLeavesACopyThatForgetOutwaits(t *testing.T) {
	node := &scriptedLocalNode{script: []*Error{localUnknown, nil}}
	withLocalNode(t, node, func(t *testing.T, c *Client) {
		err := c.With(Once("key")).Write(t.Context(), "operation", nil, nil)
		timedOut := time.Now() // as the first attempt has, by the caller's clock
		if err := errors.Join(err, c.Forget(t.Context(), "key")); err != nil {
			t.Fatal(err)
		}
		if time.Since(timedOut) == 0 {
			t.Error("Forget has left no margin for log time that lags")
		}
	})
}
