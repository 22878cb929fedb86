package crossarch

import (
	"bytes"
	"crypto/sha256"
	_ "embed"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/luagen"
)

var update = flag.Bool("update", false, "rewrite testdata/log.golden")

//go:embed testdata/floats.lua
var floatsScript string

// edges are the numbers whose conversions and results most often depend on the processor.
var edges = strings.Fields(`0 -0 1 -1 0.5 0.1 inf -inf nan -nan 1e300 -1e300 5e-324 2.2e-308 1e-40
	1.7976931348623157e308 3.5e38 2147483648 -2147483649 4294967296 9007199254740993 709.9 -745
	9223372036854775808 -9223372036854775808 18446744073709551616 3.141592653589793`)

func drawNumber(r *rand.Rand) []byte {
	x := math.Float64frombits(r.Uint64())
	switch r.IntN(6) {
	case 0, 1:
		return []byte(edges[r.IntN(len(edges))])
	case 2:
		x = float64(r.IntN(141) - 70)
	case 3, 4:
		x = math.Ldexp(float64(int64(r.Uint64())>>11), r.IntN(14)-56)
	}
	return strconv.AppendFloat(nil, x, 'g', -1, 64)
}

// drawScript returns entry i of the log: a generated program, or floats.lua with three numbers.
func drawScript(i uint64) []byte {
	r, text := rand.New(rand.NewPCG(i, 0)), floatsScript
	if i%4 == 0 {
		text = "local result = (function(...) " + luagen.Unrestricted(i) + "\nend)()\n" +
			"redis.call('SET', KEYS[1], result) return result"
	}
	return dispatch.Operations.Encode(nil, scripting.Eval{
		HasText: true, Text: []byte(text), Digest: redis.DigestOf([]byte(text)),
		Keys:   [][]byte{fmt.Append(nil, "key", i/8)},
		Args:   [][]byte{drawNumber(r), drawNumber(r), drawNumber(r)},
		Access: redis.Access{Role: operation.Writer},
	})
}

// goldenEntries are of cluster version 5. A longer log is upgraded halfway.
const goldenEntries = 200

// applyLog returns a line for each entry, with the state hash, the steps and the reply. Before the
// entry restoreAt, if there is one, it replaces the store by its snapshot.
func applyLog(t *testing.T, entries, restoreAt uint64) (lines []string) {
	s := store.New()
	for i := uint64(1); i <= entries; i++ {
		if i == restoreAt {
			s = restored(t, s)
		}
		ctx := statemachine.Context{
			Index: i, Op: i, LogTime: i, Now: 1<<40 + i, Version: api.ScriptsSince,
			Settings: api.DefaultSettings(),
		}
		if i > max(goldenEntries, entries/2) {
			ctx.Version = api.ClusterVersion
		}
		outcome := s.Apply(&ctx, drawScript(i))
		reply, err := execution.DecodeReply(outcome.Reply)
		if err != nil || len(reply.Values) != 1 || reply.Values[0][0] == '-' {
			t.Fatalf("entry %d fails: code %d, %q, %v", i, reply.Code, reply.Values, err)
		}
		lines = append(lines, fmt.Sprintf("%016x %d %+q", s.Hash(), outcome.Steps, reply.Values[0]))
	}
	return lines
}

func restored(t *testing.T, s *store.Store) *store.Store {
	var snapshot bytes.Buffer
	_, err := s.Snapshot().WriteTo(&snapshot)
	must(t, err)
	s = store.New()
	must(t, s.Restore(&snapshot))
	return s
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestGoldenLog pins the log's effect on whichever processor runs the tests. A change of luagen or
// of floats.lua justifies -update; a change of the store needs a cluster version.
func TestGoldenLog(t *testing.T) {
	const path, entries = "testdata/log.golden", goldenEntries
	lines := applyLog(t, entries, entries/2)
	got := fmt.Sprintf("state hash %.16s\nall hashes, steps and replies %x\n", lines[entries-1],
		sha256.Sum256([]byte(strings.Join(lines, "\n"))))
	if *update {
		must(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	if must(t, err); got != string(want) {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
}
