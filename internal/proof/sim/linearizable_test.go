package sim

import (
	"bytes"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"github.com/drystone-store/drystone/internal/core/api"
	declared "github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// told is what a client knows of its operation's result.
type told struct {
	unknown bool
	reply   execution.Reply
}

// unlimited lets values have any size, and accepts the fields of every cluster version.
var unlimited = &statemachine.Context{
	Version: api.ClusterVersion, Settings: api.Settings{MaxValueBytes: math.MaxUint64},
}

// stackModel is one stack, sequentially. It does not know the log: it sees only what clients asked
// and were told, and when.
var stackModel = porcupine.Model{
	Init: func() any { return (*model.Stack)(nil) },
	Step: func(state, input, output any) (bool, any) {
		o := output.(told)
		next, reply := state.(*model.Stack).Do(input, model.NewContext(unlimited))
		return o.unknown || sameReply(&reply, &o.reply), next
	},
	Equal: func(a, b any) bool {
		x, y := a.(*model.Stack), b.(*model.Stack)
		same := func(a, b model.Item) bool { return bytes.Equal(a.Value, b.Value) }
		return (x == nil) == (y == nil) && (x == nil || slices.EqualFunc(x.Items, y.Items, same))
	},
}

func sameReply(a, b *execution.Reply) bool {
	return a.Code == b.Code && a.Created == b.Created && a.Size == b.Size &&
		slices.EqualFunc(a.Values, b.Values, slices.Equal)
}

// history is what the clients of a run did and were told, by stack. What nobody knows the
// outcome of may take effect at any later time: it returns when everything is over.
func history(t *testing.T, w *world) map[int][]porcupine.Operation {
	t.Helper()
	all := map[int][]porcupine.Operation{}
	for i := range w.clients.ops {
		op := &w.clients.ops[i]
		if op.kind != api.MachineCommand || op.about != nil || op.stale ||
			op.outcome != api.Applied && op.outcome != api.Unknown {
			continue // it is not about stacks, or nothing was promised, or nothing happened
		}
		o := native.Operations.Write(op.command)
		if op.read {
			o = native.Operations.Read(op.command)
		}
		argument, err := o.Decode(op.command)
		if err != nil {
			t.Fatal(err)
		}
		if declared.Name(argument) == "" {
			continue // about no stack of its own
		}
		x := porcupine.Operation{
			ClientId: i, Input: o.Value(argument), Call: 2 * op.began, Return: 2*op.ended + 1,
		}
		if op.outcome == api.Unknown {
			x.Return, x.Output = math.MaxInt64, told{unknown: true}
		} else if r, err := execution.DecodeReply(op.result.Reply); err == nil {
			x.Output = told{reply: r}
		} else {
			t.Fatal(err)
		}
		all[op.stack] = append(all[op.stack], x)
	}
	return all
}

// linearizableRun is a run whose history a general checker can digest: short, with faults, on
// several stacks, and no value that is too large.
func linearizableRun(seed uint64) *world {
	o := Options{Seed: seed, Duration: 15 * time.Second, MinOps: 200}.onStore()
	chance := random{seed}
	shape := chance.fork()
	p := draw(&shape, 3)
	p.settings.MaxValueBytes, p.settings.MaxRequestsBytes = 1<<20, 256<<20
	p.settings.RequestRetentionMs = 600_000
	p.mixed = false // other flags would make values too large after all
	p.stacksOnly, p.stacks, p.clients, p.thinkMean = true, 5, 4, 100*ms
	p.keyed, p.reads, p.stale, p.waits = 800_000, 400_000, 0, 200_000
	return newPlannedWorld(o, p, chance)
}

// TestLinearizable gives histories to porcupine, which knows nothing of logs: the oracle's
// verdict is not the only one.
func TestLinearizable(t *testing.T) {
	count := uint64(20)
	if testing.Short() || slow.RaceEnabled {
		count = 4
	}
	checked := 0
	for seed := uint64(1); seed <= count; seed++ {
		w := linearizableRun(seed)
		mustHold(t, w, "the run")
		for stack, ops := range history(t, w) {
			checked += len(ops)
			got := porcupine.CheckOperationsTimeout(stackModel, ops, 20*time.Second)
			if got != porcupine.Ok {
				t.Errorf("seed %d, stack %d, %d operations: %v", seed, stack, len(ops), got)
			}
		}
	}
	if checked < int(count)*150 {
		t.Errorf("only %d operations checked", checked)
	}
}

// TestLinearizableFinds: a history with one stale read is refused.
func TestLinearizableFinds(t *testing.T) {
	w := linearizableRun(2)
	mustHold(t, w, "the run")
	all := history(t, w)
	for stack := range w.plan.stacks {
		ops, reads := all[stack], 0
		for i := range ops {
			if _, read := ops[i].Input.(native.GetStack); !read {
				continue
			}
			reads++
			if reads < 3 {
				continue
			}
			was := ops[i].Output.(told)
			bad := slices.Clone(ops)
			bad[i].Output = told{reply: execution.Reply{Size: was.reply.Size + 1, Values: was.reply.Values}}
			if porcupine.CheckOperationsTimeout(stackModel, bad, 20*time.Second) == porcupine.Ok {
				t.Errorf("a read of one item too many is accepted")
			}
			return
		}
	}
	t.Fatal("no stack was read three times")
}
