package store_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
)

func TestWords(t *testing.T) {
	for _, c := range []struct {
		command native.Command
		want    string
	}{
		{native.Push{Stack: "jobs", Values: [][]byte{[]byte("1")}}, `push jobs "1"`},
		{native.PutKey{Key: "color", Value: []byte("\x1b012345678901234567890123")},
			`put key color "\x1b01234567890123456789012"…`},
		{native.Decide{Name: "hour", Value: []byte("dawn")}, `decide hour "dawn"`},
		{native.Txn{}, "txn"},
	} {
		if got := store.Words(native.EncodeCommand(nil, c.command)); got != c.want {
			t.Errorf("%+v is %q, want %q", c.command, got, c.want)
		}
	}
	if got := store.Words([]byte("\xff?")); got != "" {
		t.Errorf("nonsense is %q", got)
	}
}

func TestDescribeWriteOfAHandler(t *testing.T) {
	w := handlers.Words{Command: "zrangestore", Arguments: bytes.Fields([]byte("to from 0 -1"))}
	name, names := store.DescribeWrite(dispatch.EncodeIn(nil, 2, w))
	if name != "zrangestore@2" || !slices.Equal(names, []string{"to", "from"}) {
		t.Errorf("got %s %q", name, names)
	}
}

// Stored replies and fingerprints leave out the protocol, so a kind must mean one write in both.
func TestKindsAreUniqueAcrossProtocols(t *testing.T) {
	for _, o := range dispatch.Operations.All {
		if other := store.OfKind(execution.KindOf(o)); other.Name != o.Name {
			t.Errorf("%s has the kind of %s", o.Name, other.Name)
		}
	}
}
