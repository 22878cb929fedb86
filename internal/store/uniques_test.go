package store_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// pushResult is what a client learns of a push of several unique jobs.
type pushResult struct {
	Refusal      statemachine.Refusal
	Code         execution.Code
	Size         uint64
	Jobs         []string // for each value
	Woken, Ready int      // pops and reserves
}

func (r *pushResult) addJob(id uint64, isDuplicate, isDelayed bool) {
	r.Jobs = append(r.Jobs, fmt.Sprintf("%d duplicate=%t delayed=%t", id, isDuplicate, isDelayed))
}

// applyPush applies a command, and returns its reply with a result that lacks only the jobs.
func (s jobStore) applyPush(command []byte) (reply execution.Reply, r pushResult) {
	s.ctx.Op++
	outcome := s.Apply(&s.ctx, command)
	r.Refusal = outcome.Refusal
	if r.Refusal != statemachine.NotRefused {
		return reply, r
	}
	reply = decoded(s.t, bytes.Clone(outcome.Reply))
	r.Code = reply.Code
	if r.Code == execution.OK { // a transaction that fails at a later step has used up unseen IDs
		s.ctx.Op += outcome.ExtraOps
	}
	r.Woken, r.Ready = (&limitRig{offers: outcome.Offers}).woken()
	return reply, r
}

func (s jobStore) pushTogether(push native.Push) pushResult {
	reply, r := s.applyPush(overHTTP(push))
	if r.Refusal != statemachine.NotRefused || r.Code != execution.OK {
		return r
	}
	r.Size = reply.Size
	duplicates, added := reply.Rows(), uint64(0)
	for i := range push.Values {
		if len(duplicates) > 0 && duplicates[0].Size == uint64(i) {
			r.addJob(duplicates[0].Number, true, false)
			duplicates = duplicates[1:]
			continue
		}
		r.addJob(reply.Job+added, false, added < reply.Delayed && reply.FirstID == reply.Job)
		added++
	}
	return r
}

func (s jobStore) pushAsSteps(push native.Push) pushResult {
	var steps []native.Command
	for i, name := range push.Uniques {
		step := push
		step.Uniques = nil
		step.Unique = name
		step.Values = push.Values[i : i+1]
		steps = append(steps, step)
	}
	reply, r := s.applyPush(txnOf(steps...))
	if r.Refusal != statemachine.NotRefused || r.Code != execution.OK {
		return r
	}
	for _, step := range reply.Txn.Steps {
		pushed := decoded(s.t, step.Reply)
		r.Size = pushed.Size
		r.addJob(pushed.Job, pushed.Duplicate, pushed.Delayed > 0)
	}
	return r
}

func drawUniquesPush(t *rapid.T, now uint64) native.Push {
	push := native.Push{
		Stack:     "q",
		End:       keyspace.End(rapid.IntRange(0, 1).Draw(t, "end")),
		MustExist: rapid.IntRange(0, 9).Draw(t, "must exist") == 9,
		KeepMs:    rapid.SampledFrom([]uint64{0, 50, 5000}).Draw(t, "keep"),
		Uniques:   rapid.SliceOfN(rapid.StringMatching(`[a-d]{1,2}`), 1, 20).Draw(t, "names"),
	}
	switch rapid.IntRange(0, 3).Draw(t, "time") {
	case 1:
		push.DelayMs = 100
	case 2:
		push.At = now + rapid.Uint64Range(0, 200).Draw(t, "at")
	}
	maxSize := 1001 // which is too large
	if push.MustExist {
		maxSize-- // of two errors, a push and a transaction may report different ones
	}
	for range push.Uniques {
		size := rapid.IntRange(0, maxSize).Draw(t, "size")
		push.Values = append(push.Values, bytes.Repeat([]byte{byte(len(push.Values))}, size))
	}
	return push
}

// TestUniquesEqualTheirSinglePushes gives two stores the same history, except that one gets each
// push with several names as a transaction of single pushes.
func TestUniquesEqualTheirSinglePushes(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		together, apart := newCurrentStore(t), newCurrentStore(t)
		both := func(do func(jobStore)) {
			do(together)
			do(apart)
		}
		both(func(s jobStore) { s.ctx.Settings.MaxValueBytes = 1000 })
		push := func(rt *rapid.T) {
			push := drawUniquesPush(rt, together.ctx.Now)
			got, want := fmt.Sprint(together.pushTogether(push)), fmt.Sprint(apart.pushAsSteps(push))
			if got != want {
				rt.Fatalf("the results are\n%s, want\n%s", got, want)
			}
		}
		rt.Repeat(map[string]func(*rapid.T){
			"push": push, "push again": push,
			"pass": func(rt *rapid.T) {
				ms := rapid.Uint64Range(1, 300).Draw(rt, "ms")
				both(func(s jobStore) { s.pass(ms) })
			},
			"work": func(rt *rapid.T) {
				count, acked := rapid.Uint64Range(1, 9).Draw(rt, "count"), rapid.Bool().Draw(rt, "acked")
				both(func(s jobStore) {
					reserved := s.request(reserveMany(count, "q"))
					for _, row := range reserved.Rows() {
						if acked {
							s.request(native.Ack{Stack: "q", Lease: row.Number})
						}
					}
				})
			},
			"limit": func(rt *rapid.T) {
				limit := rapid.SampledFrom([]keyspace.Limit{{}, {Concurrency: 3}, {Rate: 20, PerMs: 900}})
				command := overHTTP(native.SetLimit{Stack: "q", Limit: limit.Draw(rt, "limit")})
				both(func(s jobStore) { s.applyPush(command) })
			},
			"quota": func(rt *rapid.T) {
				quota := rapid.SampledFrom([]uint64{0, 1, together.Bytes() + 500}).Draw(rt, "quota")
				both(func(s jobStore) { s.ctx.Settings.MaxDataBytes = quota })
			},
			"snapshot": func(*rapid.T) { both(func(s jobStore) { s.Snapshot() }) },
			"": func(rt *rapid.T) {
				if together.Hash() != apart.Hash() || together.Bytes() != apart.Bytes() ||
					together.Due() != apart.Due() || together.ctx.Op != apart.ctx.Op {
					rt.Fatal("the states differ")
				}
			},
		})
		if restored(t, together.Snapshot()).Hash() != apart.Hash() {
			rt.Fatal("a snapshot has another hash")
		}
	})
}

func TestUniquesThatAreInvalidChangeNothing(t *testing.T) {
	tooMany := slices.Repeat([]string{"a"}, native.MaxUniques+1)
	for name, c := range map[string]struct {
		version uint64
		push    native.Push
	}{
		"version 12":    {12, native.Push{Values: values("1"), Uniques: []string{"a"}}},
		"too few names": {13, native.Push{Values: values("1", "2"), Uniques: []string{"a"}}},
		"too many":      {13, native.Push{Values: valuesOf(len(tooMany), 1), Uniques: tooMany}},
		"an empty name": {13, native.Push{Values: values("1", "2"), Uniques: []string{"a", ""}}},
		"not UTF-8":     {13, native.Push{Values: values("1", "2"), Uniques: []string{"a", "\xff"}}},
		"both fields":   {13, native.Push{Values: values("1"), Uniques: []string{"a"}, Unique: "b"}},
		"too long a keep": {api.UniquesSince, native.Push{
			Values: values("1"), Uniques: []string{"a"}, KeepMs: keyspace.MaxKeepMs + 1,
		}},
	} {
		s := newCurrentStore(t)
		s.ctx.Version = c.version
		c.push.Stack = "q"
		if r := s.request(c.push); r.Code != execution.BadRequest || s.Bytes() > 0 {
			t.Errorf("%s: the code is %d, and the store has %d bytes", name, r.Code, s.Bytes())
		}
	}
}
