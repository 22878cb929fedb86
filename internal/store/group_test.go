package store_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// newGroupStore returns a store that checks after each command that no group has stalled.
func newGroupStore(t testing.TB) jobStore {
	s := newJobStore(t)
	s.ctx.Version = api.JobGroupsSince
	s.checksGroups = true
	return s
}

// wantNoStalledGroup checks that each group with parked jobs has a job in the stack, a lease or a
// retry, and that no dead-letter stack has parked jobs.
func (s *redisStore) wantNoStalledGroup() {
	s.t.Helper()
	e := s.Editor()
	e.Select(0)
	for _, name := range []string{"q", "q.dead", "renamed"} {
		l, found := e.Stack(name)
		if !found {
			continue
		}
		for group := range l.LargestGroups() {
			g := e.GroupStatus(l, group)
			if name == "q.dead" || g.Waiting == g.Parked && g.Reserved == 0 && g.Retry.ID == 0 {
				s.t.Fatalf("op %d: the group %s of %s has stalled: %+v", s.ctx.Op, group, name, g)
			}
		}
	}
}

func orderedPush(stack, group string, values [][]byte) native.Push {
	return native.Push{
		Stack: stack, Values: values, Group: keyspace.JobGroup{Name: group, Concurrency: 1},
	}
}

// drain reserves and acknowledges the jobs of a stack one by one, and returns their values.
func (s jobStore) drain(stack string) string {
	var all []string
	for {
		r := s.request(native.Reserve{Stack: stack, End: keyspace.Bottom, LeaseMs: 100})
		if len(r.Values) == 0 {
			return strings.Join(all, " ")
		}
		all = append(all, string(r.Values[0]))
		s.request(native.Ack{Stack: stack, Lease: r.Lease})
	}
}

type exportedGroup struct {
	Name          string
	Concurrency   uint64
	Retry, Parked bool
}

// exportedJob is a job with a group, in the form of an export's delayed items.
type exportedJob struct {
	Value      string
	Deliveries uint64
	DelayMs    uint64 `json:"delay_ms"`
	Unique     *struct{ Name string }
	Group      exportedGroup
}

// exportedJobs exports a stack whose jobs all have groups, and returns them in the file's order.
func (s jobStore) exportedJobs(stack string) (jobs []exportedJob) {
	for text := range strings.Lines(exported(s.moment())) {
		var line struct {
			Name       string
			Items      []string
			Deliveries []uint64
			Unique     []*struct{ Name string }
			Groups     []exportedGroup
			Delayed    []exportedJob
		}
		if !strings.HasPrefix(text, fmt.Sprintf(`{"type":"stack","name":%q`, stack)) {
			continue
		}
		if err := json.Unmarshal([]byte(text), &line); err != nil {
			s.t.Fatal(err)
		}
		for i, value := range line.Items {
			job := exportedJob{Value: value, Group: line.Groups[i]}
			if line.Deliveries != nil {
				job.Deliveries = line.Deliveries[i]
			}
			if line.Unique != nil {
				job.Unique = line.Unique[i]
			}
			jobs = append(jobs, job)
		}
		jobs = append(jobs, line.Delayed...)
	}
	return jobs
}

// importOf returns the command that imports jobs into a stack, in the format of package importer.
func (s jobStore) importOf(stack string, mode importer.Mode, jobs []exportedJob) []byte {
	const nameFollows, groupFollows = 0x40, 0x10
	var elements []byte
	for _, j := range jobs {
		member := binary.AppendUvarint(binary.AppendUvarint(nil, j.Deliveries), j.DelayMs)
		if j.Unique != nil {
			member = codec.AppendString(append(member, groupFollows|nameFollows), j.Unique.Name)
			member = codec.AppendBool(member, false)
		} else {
			member = append(member, groupFollows)
		}
		member = binary.AppendUvarint(codec.AppendString(member, j.Group.Name), j.Group.Concurrency)
		member = codec.AppendBool(codec.AppendBool(member, j.Group.Retry), j.Group.Parked)
		elements = codec.AppendString(codec.AppendBytes(elements, member), j.Value)
	}
	part := append(codec.AppendString([]byte{0}, stack), 0, byte(keyspace.Stack), 0, 0, 0)
	part = codec.AppendBytes(binary.AppendUvarint(part, uint64(len(jobs))), elements)
	batch := importer.Batch{ID: fmt.Sprintf("%32d", s.ctx.Op), Mode: mode, Parts: part}
	return importer.Write.Encode(nil, &batch)
}

func TestGroupsAreRefusedBeforeTheirVersion(t *testing.T) {
	s := newGroupStore(t)
	s.ctx.Version = api.JobGroupsSince - 1
	s.request(native.CreateStack{Stack: "q"})
	hash := s.Hash()
	for _, command := range [][]byte{
		overHTTP(orderedPush("q", "a", values("1"))),
		txnOf(orderedPush("q", "a", values("1"))),
		overHTTP(native.Cancel{Stack: "q", Group: "a"}),
		s.importOf("q", importer.Merge, []exportedJob{{Group: exportedGroup{Name: "a"}}}),
	} {
		if code := s.write(command).Code; code != execution.BadRequest || s.Hash() != hash {
			t.Errorf("%q has the code %d, or has changed the store", command, code)
		}
	}
}

func TestGroupsAfterRedisCommands(t *testing.T) {
	for commands, want := range map[string]string{
		"lpop q 5":                           "2 3",
		"ltrim q 1 0":                        "2 3",
		"lrem q 0 1":                         "2 3",
		"lset q 0 x":                         "x 2 3",
		"rpoplpush q q":                      "2 1 3",
		"rpoplpush q renamed":                "2 3",
		"copy q renamed":                     "1 2 3",
		"rename q renamed; rename renamed q": "1 2 3",
		"pexpire q 1000; lpop q":             "2 3",
		"del q":                              "",
		"lpush renamed x; rename renamed q":  "x",
	} {
		s := newGroupStore(t)
		s.call("lpush q first") // so the list ends with its last item
		s.request(orderedPush("q", "a", values("1", "2", "3")))
		s.call("rpop q")
		s.Snapshot() // so the next change replaces the list
		s.call(commands)
		if got := s.drain("q"); got != want {
			t.Errorf("after %s, the jobs are %q, want %q", commands, got, want)
		}
	}
}

func TestGroupsReportTheSizeAfterAnEdit(t *testing.T) {
	s := newGroupStore(t)
	s.request(orderedPush("q", "a", values("1", "2", "3")))
	s.Snapshot()
	if size := s.do(redis.SetItem{Stack: "q", Value: []byte("x")}).Size; size != 2 {
		t.Errorf("the size after LSET is %d", size)
	}
	if size := s.do(native.Pop{Stack: "q", Count: 5}).Size; size != 1 {
		t.Errorf("the size after LPOP is %d", size)
	}
}

func TestGroupsNeverParkInADeadLetterStack(t *testing.T) {
	s := newGroupStore(t)
	s.request(orderedPush("q", "a", values("1", "2", "3")))
	r := s.do(redis.Rename{From: "q", To: "q.dead"})
	if r.Code != execution.Refused || !strings.Contains(string(r.Values[0]), "parked jobs") {
		t.Errorf("RENAME replies %+v", r)
	}
	s.write(s.importOf("q.dead", importer.Merge, s.exportedJobs("q")))
	s.request(orderedPush("q.dead", "a", values("4")))
	s.request(native.DeleteStack{Stack: "q"})
	if r := s.do(redis.Rename{From: "q.dead", To: "q"}); r.Code != execution.Refused {
		t.Errorf("a RENAME that releases the whole group replies %+v", r)
	}
	s.request(native.Requeue{Stack: "q", Count: 9})
	s.wantItems("q", "1", 0)
	if got := s.drain("q"); got != "1 2 3 4" {
		t.Errorf("the jobs are %q", got)
	}
}

func TestGroupsMergeAnImport(t *testing.T) {
	s := newGroupStore(t)
	s.request(orderedPush("renamed", "a", values("x", "y")))
	s.request(orderedPush("q", "a", values("1", "2")))
	merge := s.importOf("q", importer.Merge, s.exportedJobs("renamed"))
	s.ctx.Settings.MaxDataBytes = 1
	if s.accepts(merge) {
		t.Error("a full store accepts an import")
	}
	s.ctx.Settings = api.DefaultSettings()
	s.write(merge)
	if got := s.drain("q"); got != "1 x y 2" {
		t.Errorf("the jobs are %q", got)
	}
}

func TestGroupsFailAWatchWhenAJobEnters(t *testing.T) {
	s := newGroupStore(t)
	s.request(orderedPush("q", "a", values("1", "2")))
	lease := s.request(native.Reserve{Stack: "q", LeaseMs: 100}).Lease
	watchedAt := s.ctx.Op
	s.request(native.Ack{Stack: "q", Lease: lease})
	if !s.Editor().ChangedSince("q", watchedAt) {
		t.Error("the list has a new item, and counts as unchanged")
	}
}

const largeJobs, largeJobBytes = 40, 1 << 20

// newStoreWithLargeSuccessors returns a store in whose stack "q" each group has a tiny job, and a
// large parked one.
func newStoreWithLargeSuccessors(t *testing.T) jobStore {
	s := newGroupStore(t)
	for i := range largeJobs {
		s.request(orderedPush("q", fmt.Sprint(i), [][]byte{{'x'}, make([]byte, largeJobBytes)}))
	}
	return s
}

func (s jobStore) enteredJobs() uint64 {
	return largeJobs - s.read(native.GetStack{Stack: "q"}).Parked
}

func TestGroupCostUndoesARedisCommand(t *testing.T) {
	s := newStoreWithLargeSuccessors(t)
	eachJob := func(call string) any {
		return evalOf(fmt.Sprintf("for i = 0, %d do redis.call(%s) end", largeJobs-1, call))
	}
	half := native.Pop{Stack: "q", Count: largeJobs / 2, End: keyspace.Bottom}
	for i, command := range []any{
		redis.Trim{Stack: "q", Start: 1},
		redis.Trim{Stack: "q", Start: largeJobs - 1, Stop: -1},
		redis.Remove{Stack: "q", Value: []byte("x")},
		native.Pop{Stack: "q", Count: largeJobs},
		dispatch.Exec{Steps: steps(half, half)},
		eachJob("'rpop', 'q'"),
		eachJob("'rpoplpush', 'q', 'renamed'"),
		eachJob("'lset', 'q', -1 - i, 'y'"),
	} {
		if code := s.do(command).Code; code != execution.Refused || s.enteredJobs() > 0 {
			t.Fatalf("command %d has the code %d, and has let in %d jobs", i, code, s.enteredJobs())
		}
	}
	s.do(half)
	if cost := s.outcome.Cost; s.enteredJobs() != half.Count || cost < int(half.Count)*largeJobBytes {
		t.Errorf("a smaller pop lets in %d jobs, and costs %d", s.enteredJobs(), cost)
	}
}

func TestGroupCostEndsAPop(t *testing.T) {
	s := newStoreWithLargeSuccessors(t)
	popped := s.request(native.Pop{Stack: "q", Count: largeJobs, End: keyspace.Bottom}).Values
	if len(popped) != 16 || s.outcome.Cost < 16*largeJobBytes {
		t.Errorf("a pop takes %d jobs, and costs %d", len(popped), s.outcome.Cost)
	}
}

func TestGroupCostUndoesATransactionOfManySmallTurns(t *testing.T) {
	s := newGroupStore(t)
	for range 3 {
		s.request(orderedPush("q", "a", make([][]byte, 10_000)))
	}
	pop := native.Pop{Stack: "q", Count: 10_000, End: keyspace.Bottom}
	hash := s.Hash()
	if r := s.write(txnOf(pop, pop, pop)); r.Code != execution.TooManyTurns || s.Hash() != hash {
		t.Errorf("with 30,000 turns the code is %d", r.Code)
	}
	s.request(native.Push{Stack: "plain", Values: values("1", "2", "3")})
	if r := s.write(txnOf(pop, pop, native.Pop{Stack: "plain", Count: 2})); r.Code != execution.OK {
		t.Errorf("with 20,000 turns the code is %d", r.Code)
	}
	s.wantItems("plain", "1", 0)
}

func TestGroupCostEndsABatchReserve(t *testing.T) {
	s := newGroupStore(t)
	for i := range largeJobs {
		push := orderedPush("q", fmt.Sprint(i), [][]byte{{'x'}, make([]byte, largeJobBytes)})
		push.Group.Concurrency = 0
		s.request(push)
	}
	s.ctx.Allowance = api.SmallReply
	s.ctx.Op++
	s.Apply(&s.ctx, overHTTP(reserveMany(1, "q")))
	if s.outcome.Refusal != statemachine.OverAllowance {
		t.Errorf("a reserve that lets in a large job costs %d", s.outcome.Cost)
	}
	s.ctx.Allowance = 0
	if rows := s.request(reserveMany(largeJobs, "q")).Page.Rows; len(rows) != 16 {
		t.Errorf("a reserve takes %d jobs", len(rows))
	}
}

func TestGroupCostUndoesATransactionOfAcks(t *testing.T) {
	s := newStoreWithLargeSuccessors(t)
	var acks []native.Command
	for _, row := range s.request(reserveMany(largeJobs, "q")).Page.Rows {
		acks = append(acks, native.Ack{Stack: "q", Lease: row.Number})
	}
	hash := s.Hash()
	if r := s.write(txnOf(acks...)); r.Code != execution.TooManyTurns || s.Hash() != hash {
		t.Fatalf("the code is %d, and %d jobs have entered", r.Code, s.enteredJobs())
	}
	if r := s.write(txnOf(acks[:16]...)); r.Code != execution.OK || s.enteredJobs() != 16 {
		t.Errorf("with 16 acks the code is %d, and %d jobs have entered", r.Code, s.enteredJobs())
	}
}

func TestGroupCostBoundsTheExpiryOfLeases(t *testing.T) {
	s := newStoreWithLargeSuccessors(t)
	reserve := reserveMany(largeJobs, "q")
	reserve.Each.MaxDeliveries = 1
	s.request(reserve)
	for entered := uint64(4); entered <= largeJobs; entered += 4 {
		s.pass(100)
		s.wantNoStalledGroup()
		if s.enteredJobs() != entered {
			t.Fatalf("%d jobs have entered, want %d", s.enteredJobs(), entered)
		}
	}
}

func TestGroupsTakeManyDelayedJobsInOrder(t *testing.T) {
	s := newGroupStore(t)
	var want []string
	for i := range keyspace.MaxDelivered + 10 {
		want = append(want, fmt.Sprint(i))
	}
	push := orderedPush("q", "a", values(want...))
	push.DelayMs = 1
	s.request(push)
	s.pass(2)
	s.wantItems("q", "0", 10)
	s.pass(1)
	if got := s.drain("q"); got != strings.Join(want, " ") {
		t.Errorf("the jobs are %.200q", got)
	}
}
