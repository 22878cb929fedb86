package store_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// busyStore has a job of the stack "q" in each state.
type busyStore struct {
	jobStore
	lease               native.Ack
	deadJob, delayedJob uint64
}

func newBusyStore(t testing.TB, valueBytes int) busyStore {
	s := busyStore{jobStore: newCurrentStore(t)}
	push := func(name string, delayMs uint64) uint64 {
		return s.request(native.Push{
			Stack: "q", Values: valuesOf(1, valueBytes), Unique: name, KeepMs: 9000, DelayMs: delayMs,
		}).Job
	}
	reserve := func() native.Ack {
		lease := s.request(native.Reserve{Stack: "q", LeaseMs: 5000, Worker: "w"}).Lease
		return native.Ack{Stack: "q", Lease: lease}
	}
	s.request(native.Push{Stack: "q", Values: valuesOf(1, valueBytes)})
	s.pass(1000)
	s.deadJob = push("dead", 0)
	s.request(native.Nack{Stack: "q", Lease: reserve().Lease, Dead: true, Error: "e"})
	push("done", 0)
	s.request(reserve())
	push("reserved", 0)
	s.lease = reserve()
	push("returned", 0)
	s.request(nackOf(reserve()))
	push("waiting", 0)
	s.delayedJob = push("delayed", 5000)
	s.request(native.Push{Stack: "q", Values: valuesOf(1, valueBytes), At: s.ctx.Now + 5000})
	s.request(native.Push{Stack: "q", Values: valuesOf(1, valueBytes)})
	return s
}

// The cost bounds the work of an entry, so it must cover the bytes that a command copies or hashes.
func TestQueueCommandCostsItsBytes(t *testing.T) {
	const size = keyspace.MaxUniqueBytes
	costs := func(bytes int) (all []int, commands []native.Command) {
		ids, name := newBusyStore(t, bytes), strings.Repeat("n", bytes)
		commands = []native.Command{
			native.Pop{Stack: "q", Count: 1}, native.Reserve{Stack: "q", LeaseMs: 1}, reserveMany(1, "q"),
			ids.lease, nackOf(ids.lease), native.Extend{Ack: ids.lease, LeaseMs: 1},
			native.Requeue{Stack: "q", Count: 1}, native.Requeue{Stack: "q", Job: ids.deadJob},
			native.Requeue{Stack: "q", Job: ids.delayedJob}, native.Cancel{Stack: "q", Job: ids.deadJob},
			native.Cancel{Stack: "q", Unique: "delayed"}, uniquePush(name, 0),
			native.Push{Stack: "q", Values: valuesOf(1, bytes), DelayMs: 1},
			native.Push{Stack: "q", Values: valuesOf(bytes, 0)},
			native.Txn{Then: []native.Step{stepOf(native.GetStack{Stack: "q", WithTop: true})}},
		}
		for _, c := range commands {
			s := newBusyStore(t, bytes)
			s.request(c)
			all = append(all, s.outcome.Cost)
		}
		return all, commands
	}
	small, commands := costs(1)
	large, _ := costs(size)
	for i, c := range commands {
		if large[i]-small[i] < size-1 {
			t.Errorf("%T%+[1]v costs %d, and only %d with %d bytes", c, small[i], large[i], size)
		}
	}
}

// At the quota, only a worker that takes a job may store a result that is larger than the job.
func TestQuotaReserveOpensForEveryTake(t *testing.T) {
	ids := newBusyStore(t, 1)
	for want, commands := range map[bool][]native.Command{
		true: {
			native.Pop{Stack: "q", Count: 1}, native.Reserve{Stack: "q", LeaseMs: 1}, reserveMany(1, "q"),
			ids.lease, native.Requeue{Stack: "q", Count: 1}, native.Requeue{Stack: "q", Job: ids.deadJob},
		},
		false: {
			nackOf(ids.lease), native.Extend{Ack: ids.lease, LeaseMs: 1}, reserveMany(1, "missing"),
			native.Requeue{Stack: "q"}, native.Requeue{Stack: "q", Job: ids.delayedJob},
		},
	} {
		for _, c := range commands {
			s := newBusyStore(t, 1)
			s.ctx.Settings.MaxDataBytes = 1
			result := native.Push{Stack: "results", Values: valuesOf(1, 2000)}
			if got := s.accepts(txnOf(c, result)); got != want {
				t.Errorf("%T%+[1]v with a result is accepted: %t", c, got)
			}
		}
	}
}

// A job's name is payload in every state, and the indexes of names are overhead.
func TestQuotaLetsAUniqueJobChangeItsState(t *testing.T) {
	for _, nack := range []native.Nack{{}, {DelayMs: 100}, {Dead: true}} {
		s := newCurrentStore(t)
		s.request(uniquePush("n", 100))
		nack.Stack = "q"
		nack.Lease = s.request(native.Reserve{Stack: "q", LeaseMs: 100, Worker: "w"}).Lease
		s.ctx.Settings.MaxDataBytes = 1
		if !s.accepts(overHTTP(nack)) {
			t.Errorf("%+v is refused", nack)
		}
	}
}

// The end of a lease cannot be refused, so past the ceiling the quota refuses the reserve that
// could lead to a new dead-letter stack.
func TestQuotaCeilingRefusesOnlyALeaseThatCouldCreateAStack(t *testing.T) {
	s := newCurrentStore(t)
	s.call("rpush q 1 2 3; rpush buried 1; rpush buried.dead 1")
	s.ctx.Settings.MaxDataBytes = 1
	s.accepts(txnOf()) // the ceiling is 16 MiB above the present size
	s.Execute(&s.ctx, overHTTP(native.Push{Stack: "large", Values: valuesOf(17, 1<<20)}))
	s.Editor().Commit()
	for _, c := range []struct {
		stack         string
		maxDeliveries uint64
		want          bool
	}{{"q", 0, true}, {"q", 2, true}, {"q", 1, false}, {"buried", 1, true}} {
		reserve := native.Reserve{Stack: c.stack, LeaseMs: 1, MaxDeliveries: c.maxDeliveries}
		if got := s.accepts(overHTTP(reserve)); got != c.want {
			t.Errorf("%+v is accepted: %t", reserve, got)
		}
	}
}

// stepsOf returns the steps that a script pays for some Redis commands.
func (s jobStore) stepsOf(commands string) int {
	s.call(commands)
	return int(s.outcome.Steps)
}

// The steps decide whether a script is undone, so they are a part of the cluster version.
func TestQueueEditIsCheaperInBulk(t *testing.T) {
	stepsOfTrim := func(count int) int {
		s := newCurrentStore(t)
		s.request(native.Push{Stack: "q", Values: valuesOf(100, 1)})
		return s.stepsOf(fmt.Sprintf("ltrim q %d -1", count))
	}
	if byItems, inBulk := stepsOfTrim(15), stepsOfTrim(16); inBulk >= byItems {
		t.Errorf("15 items take %d steps, and 16 take %d", byItems, inBulk)
	}
}

// A deletion visits each lease, and each item that has returned before cluster version 4.
func TestQueueDeletionPaysForItsOwnDeliveries(t *testing.T) {
	const count = 20
	stepsOfDeletion := func(reserved string, returns bool) int {
		s := newJobStore(t)
		s.ctx.Version = api.KeysSince
		for _, stack := range []string{"q", "r"} {
			s.request(native.Push{Stack: stack, Values: valuesOf(2*count, 1)})
		}
		for range count {
			s.request(native.Reserve{Stack: reserved, LeaseMs: 1})
		}
		if returns {
			s.pass(1)
		}
		s.ctx.Version = api.ClusterVersion
		return s.stepsOf("del q")
	}
	plain := stepsOfDeletion("missing", false)
	leased, returned := stepsOfDeletion("q", false)-plain, stepsOfDeletion("q", true)-plain
	if leased < count || returned < leased*3/4 {
		t.Errorf("the leases add %d steps, and the returned items %d", leased, returned)
	}
	for _, returns := range []bool{false, true} {
		if got := stepsOfDeletion("r", returns); got != plain {
			t.Errorf("with deliveries in another stack it takes %d steps, want %d", got, plain)
		}
	}
}
