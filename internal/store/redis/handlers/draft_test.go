package handlers_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestDraftIsCopiedOnceForEachRequest(t *testing.T) {
	const length, rounds = 8 << 20, 20
	s := redistest.NewStore(t)
	s.Ctx.Settings.MaxValueBytes = 2 * length
	s.MustDo(redistest.WordsOf(fmt.Sprint("setrange k ", length-1, " x")))
	flip := redis.EditBits{
		Name: "k", Actions: []redis.BitField{{Offset: 99, Bits: 3, Action: redis.IncrBits, Operand: 1}},
	}
	for name, request := range map[string]any{
		"MULTI": redistest.MultiOf(rounds, redistest.WordsOf("setbit k 7 1"),
			redistest.WordsOf("setbit k 7 0"), flip,
			redistest.WordsOf("setrange k 5000 abc"), redis.Append{Key: "k", Value: []byte("x")},
			redis.Expire{Name: "k"}),
		"script": redistest.ScriptOf(fmt.Sprint("for i = 1, ", rounds, ` do
			call('setbit', 'k', i * 3000017, 1) call('setbit', 'k', 8 * call('strlen', 'k') + 9, 1)
			call('bitfield', 'k', 'incrby', 'u8', 0, 1) call('expire', 'k', 100 + i) end`)),
	} {
		s.Ctx.Version = api.DraftsSince - 1
		if r := s.Do(request); redis.LimitOf(&r) != redis.BytesLimit {
			t.Errorf("the %s has the code %d at the previous version", name, r.Code)
		}
		s.Ctx.Version = api.DraftsSince
		s.MustDo(request)
		if oneCopy := int64(length / redis.CostPerStep); s.X.Scripts.Steps/oneCopy != 1 {
			t.Errorf("the %s took %d steps, and one copy takes %d", name, s.X.Scripts.Steps, oneCopy)
		}
	}
}

// lastValues has the value of the last change of each key, without copying it.
type lastValues map[string][]byte

func (l lastValues) Restored(uint64) {}

func (l lastValues) Changed(changes []keyspace.Change) {
	for _, c := range changes {
		l[c.Key] = c.Value
	}
}

// randomEdit returns a command that changes, moves or reads one of two strings.
func randomEdit(random *rand.Rand) string {
	name := func() string { return string(rune('a' + random.IntN(2))) }
	offset := random.IntN(3000)
	choices := [][]any{
		{"setbit", name(), 8 * offset, random.IntN(2)},
		{"setrange", name(), offset, random.Int()},
		{"setrange", name(), offset % 8, random.Int()},
		{"append", name(), strings.Repeat("x", 1+random.IntN(300))},
		{"bitfield", name(), "incrby", "i13", offset, 777, "set", "u9", offset + 5, random.IntN(2),
			"get", "i64", offset, "get", "u8", 99999, "incrby", "u4", 8 * offset, random.IntN(2)},
		{"get", name()},
		{"expire", name(), 1 + offset},
	}
	if random.IntN(8) == 0 {
		choices = [][]any{
			{"rename", name(), name()}, {"copy", "a", "b", "replace"}, {"del", name()}, {"flushdb"},
			{"select", random.IntN(2)},
		}
	}
	words := strings.Fields(fmt.Sprintln(choices[random.IntN(len(choices))]...))
	return "r[#r + 1] = redis.pcall('" + strings.Join(words, "', '") + "') "
}

// The previous cluster version copies a string for each change, so it is the reference.
func TestDraftHasTheEffectOfCopies(t *testing.T) {
	slow.Long(t)
	random := rand.New(rand.NewPCG(1, 2))
	copies, drafts, watched := redistest.NewStore(t), redistest.NewStore(t), lastValues{}
	copies.Ctx.Version = api.DraftsSince - 1
	drafts.X.Observe(watched)
	for round := range 1500 {
		var request dispatch.Exec
		for range 1 + random.IntN(3) {
			text := "local r = {} "
			for range random.IntN(8) {
				text += randomEdit(random)
			}
			if random.IntN(8) == 0 { // a limit undoes a MULTI, and in a pipeline only this script
				text += "call('set', '', 1) "
			}
			request.Steps = append(request.Steps,
				dispatch.EncodeIn(nil, 0, redistest.ScriptOf(text+"return r")))
		}
		request.Pipelined = round%2 == 0
		shared := drafts.X.Find("a").Value
		before := bytes.Clone(shared)
		isLong := drafts.X.Find("a").CopyBytes == 0

		want, got := copies.Do(request), drafts.Do(request)
		drafts.X.Publish()
		if want.Code != got.Code || !reflect.DeepEqual(want.Values, got.Values) ||
			want.Code != execution.OK && want.Code != execution.Refused {
			t.Fatalf("round %d has the code %d, want %d, or other replies", round, got.Code, want.Code)
		}
		if copies.X.Hash() != drafts.X.Hash() || copies.X.Bytes() != drafts.X.Bytes() {
			t.Fatalf("round %d leaves another hash or size", round)
		}
		if isLong && !bytes.Equal(shared, before) {
			t.Fatalf("round %d has changed a value that snapshots share", round)
		}
		drafts.X.Select(0)
		for _, name := range []string{"a", "b"} {
			if !bytes.Equal(watched[name], drafts.X.Find(name).Value) {
				t.Fatalf("after round %d, a watcher has another value of %s", round, name)
			}
		}
	}
}
