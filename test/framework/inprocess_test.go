package framework

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// fragile is an input that cannot be decoded without a panic if it is "panic".
type fragile struct{ Text string }

func (f fragile) MarshalJSON() ([]byte, error) { return json.Marshal(f.Text) }

func (f *fragile) UnmarshalJSON(data []byte) error {
	if string(data) == `"panic"` {
		panic("a bug in UnmarshalJSON")
	}
	return json.Unmarshal(data, &f.Text)
}

// startEcho starts a node whose write "echo" and read "look" return their input.
func startEcho(t *testing.T) *drystone.Node {
	echo := func(_ *votes, _ *drystone.Context, in fragile) (string, error) { return in.Text, nil }
	app := drystone.New[votes]("echo")
	drystone.Write(app, "echo", echo)
	drystone.Read(app, "look", echo)
	return newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
		return app.Start(o)
	}).node(0)
}

func wantNotApplied(t *testing.T, err error, code string) {
	t.Helper()
	if e := new(client.Error); !errors.As(err, &e) || e.Code != code ||
		!errors.Is(err, client.ErrNotApplied) {
		t.Errorf("got %v, want %s with the outcome not_applied", err, code)
	}
}

// As over HTTP, a panic in the service's decoding fails the call, and not the caller's process.
func TestInProcessRecoversFromPanic(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n, ctx := startEcho(t), within(t, time.Minute)
		wantNotApplied(t, n.Write(ctx, "echo", "panic", nil), "internal")
		wantNotApplied(t, n.Read(ctx, "look", "panic", nil), "internal")
		if err := n.Write(ctx, "echo", "fine", nil); err != nil {
			t.Error(err)
		}
	})
}

func TestInProcessRefusesImpossibleMinIndex(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		o := client.CallOptions{ReadOptions: client.ReadOptions{MinIndex: math.MaxUint64}}
		err := startEcho(t).With(o).Read(within(t, 5*time.Second), "look", "a", nil)
		wantNotApplied(t, err, "bad_parameter")
	})
}

// inPlace is a result whose decoding overwrites its JSON.
type inPlace struct{}

func (*inPlace) UnmarshalJSON(data []byte) error {
	copy(data, bytes.ToUpper(data))
	return nil
}

// The caller's decoding must not reach the deduplication table, which is replicated state.
func TestInProcessCopiesStoredReply(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		n, ctx := startEcho(t), within(t, time.Minute)
		for _, size := range []int{10, 1000, 100_000} { // the table stores them in different ways
			once, want, got := n.With(client.Once(strconv.Itoa(size))), strings.Repeat("a", size), ""
			for _, out := range []any{new(inPlace), new(inPlace), &got} {
				if err := once.Write(ctx, "echo", want, out); err != nil {
					t.Fatal(err)
				}
			}
			if got != want {
				t.Errorf("the stored reply of %d bytes has become %.10q", size, got)
			}
		}
	})
}
