package store_test

import (
	"bytes"
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/export"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/rules"
)

func newUniqueStore(t testing.TB) jobStore {
	s := newJobStore(t)
	s.ctx.Version = api.UniqueSince
	s.pass(1000)
	return s
}

func uniquePush(name string, keepMs uint64) native.Push {
	return native.Push{Stack: "q", Values: values("v"), Unique: name, KeepMs: keepMs}
}

// play performs the steps of a story about the job "n" of the stack "q". A step that is not listed
// here is a Redis command.
func (s jobStore) play(story string) {
	var job, lease uint64
	for step := range strings.SplitSeq(story, ", ") {
		push := uniquePush("n", 0)
		if strings.HasPrefix(step, "keep") {
			push.KeepMs = 100
		}
		if strings.HasSuffix(step, "later") {
			push.DelayMs = 100
		}
		if step == "keep at" {
			push.At = s.ctx.Now + 100
		}
		command := map[string]native.Command{
			"push": push, "push later": push, "keep": push, "keep later": push, "keep at": push,
			"reserve":     native.Reserve{Stack: "q", LeaseMs: 500},
			"ack":         native.Ack{Stack: "q", Lease: lease},
			"nack":        native.Nack{Stack: "q", Lease: lease},
			"retry":       native.Nack{Stack: "q", Lease: lease, DelayMs: 10},
			"return":      native.Nack{Stack: "q", Lease: lease, Uncounted: true},
			"give up":     native.Nack{Stack: "q", Lease: lease, Dead: true},
			"requeue":     native.Requeue{Stack: "q", Count: 1},
			"requeue job": native.Requeue{Stack: "q", Job: job},
			"cancel":      native.Cancel{Stack: "q", Unique: "n"},
			"cancel id":   native.Cancel{Stack: "q", ID: job},
		}[step]
		var ms uint64
		if command != nil {
			r := s.write(overHTTP(command))
			job = cmp.Or(job, r.Job)
			lease = cmp.Or(r.Lease, lease)
		} else if _, err := fmt.Sscanf(step, "%d ms", &ms); err == nil {
			s.pass(ms)
		} else if step == "undelivered" {
			s.do(redis.Return{Pops: s.popUndelivered(native.Pop{Stack: "q", Count: 1})})
		} else {
			s.call(step)
		}
		s.Store = restored(s.t, s.Snapshot())
	}
}

func (s jobStore) stateOf(name string) string {
	return s.read(native.GetJob{Stack: "q", Unique: name}).State.String()
}

func TestUniqueStates(t *testing.T) {
	for _, c := range []struct {
		story, state string
		taken        bool
	}{
		{"push", "waiting", true},
		{"push later", "delayed", true},
		{"push, reserve", "reserved", false},
		{"push, reserve, ack", "", false},
		{"push, reserve, give up", "dead", false},
		{"push, reserve, give up, del q", "dead", false},
		{"push, reserve, give up, requeue", "waiting", true},
		{"push, reserve, give up, requeue job", "waiting", true},
		{"push, reserve, push, nack, lpop q", "waiting", true},
		{"push, undelivered", "waiting", true},
		{"push, rpoplpush q r", "", false},
		{"push, rpoplpush q r, rpoplpush r q", "waiting", true},
		{"push, lset q 0 x", "", false},
		{"push later, 101 ms, reserve, retry, cancel id", "", false},
		{"push later, 101 ms, reserve, give up, cancel id", "dead", false},
		{"keep, reserve, 200 ms", "reserved", true},
		{"keep, reserve, ack, cancel, 99 ms", "done", true},
		{"keep, reserve, ack, 99 ms, keep, 1 ms", "", false},
		{"keep, reserve, give up", "dead", true},
		{"push, reserve, give up, keep, reserve, ack", "done", true},
		{"push, reserve, keep, ack, lpop q", "removed", true},
		{"push, reserve, keep, lpop q, retry, cancel", "removed", true},
		{"lpush q x, keep, lpop q 2", "removed", true},
		{"keep, del q", "", false},
		{"keep, rename q r", "", false},
		{"keep, rename q r, rename r q, lpop q", "removed", true},
		{"keep later, cancel", "", false},
		{"keep later, cancel id, 199 ms", "removed", true},
		{"keep at, cancel id, 199 ms", "removed", true},
		{"keep at, cancel id, 200 ms", "", false},
	} {
		s := newUniqueStore(t)
		s.play(c.story)
		state, hash := s.stateOf("n"), s.Hash()
		r := s.write(overHTTP(uniquePush("n", 0)))
		if state != c.state || r.Duplicate != c.taken || r.Job == 0 || c.taken != (s.Hash() == hash) {
			t.Errorf("%+v: the job is %q, and a push returns %+v", c, state, r)
		}
	}
}

func TestUniqueInvalidPushAddsNothing(t *testing.T) {
	s := newUniqueStore(t)
	refuses := func(push native.Push) {
		if r := s.write(overHTTP(push)); r.Code != execution.BadRequest || s.Bytes() > 0 {
			t.Errorf("%+v: code %d, and %d bytes", push, r.Code, s.Bytes())
		}
	}
	refuses(uniquePush("", 1))
	refuses(uniquePush("\xff", 0))
	refuses(uniquePush(strings.Repeat("n", 257), 0))
	refuses(uniquePush("n", keyspace.MaxKeepMs+1))
	refuses(native.Push{Stack: "q", Unique: "n"})
	refuses(native.Push{Stack: "q", Unique: "n", Values: values("a", "b")})
	s.ctx.Version--
	refuses(uniquePush("n", 0))
}

func TestKeptNamesExpireInSteps(t *testing.T) {
	s := newUniqueStore(t)
	for i := range keyspace.MaxExpired + 10 {
		s.write(overHTTP(uniquePush(fmt.Sprint(i), 10)))
	}
	s.play("ltrim q 1 0, lpush q leased, reserve, 500 ms")
	s.wantItems("q", "leased", 0)
	if s.Due() == 0 || s.stateOf("999") != "" || s.write(overHTTP(uniquePush("999", 5))).Duplicate {
		t.Fatal("one entry has removed all names, or an expired name is visible")
	}
	s.pass(0)
	if s.Due() != s.ctx.LogTime+5 {
		t.Errorf("after two entries the next expiry is at %d", s.Due())
	}
}

func TestJobCounts(t *testing.T) {
	s := newUniqueStore(t)
	want := func(story string, done, failed uint64) {
		s.play(story)
		if row := s.read(native.ListQueues{}).Page.Rows[0]; row.Done != done || row.Failed != failed {
			t.Errorf("%s: %d done and %d failed", story, row.Done, row.Failed)
		}
	}
	s.ctx.Version--
	want("lpush q a b c d, reserve, ack, reserve, nack", 0, 0)
	s.ctx.Version++
	want("reserve, ack, reserve, return, reserve, nack, reserve, 500 ms, reserve, give up", 1, 3)
	want("rename q r, rename r q", 1, 3)
	want("del q, push", 0, 0)
}

func TestCancelFindsARetryOnlyAfterTheUpgrade(t *testing.T) {
	s := newUniqueStore(t)
	s.ctx.Version = api.CancelRetrySince - 1
	id := s.write(overHTTP(native.Push{Stack: "q", Values: values("v"), DelayMs: 1})).FirstID
	s.play("2 ms, reserve, retry")
	cancel := overHTTP(native.Cancel{Stack: "q", ID: id})
	before := s.write(cancel).Delayed
	s.ctx.Version++
	if after := s.write(cancel).Delayed; before != 0 || after != 1 {
		t.Errorf("cancel deletes %d jobs before the upgrade, and %d after it", before, after)
	}
}

func TestUniqueJobsDrainAtTheQuota(t *testing.T) {
	s := newUniqueStore(t)
	s.play("keep")
	s.ctx.Settings.MaxDataBytes = 1
	s.play("reserve, nack, reserve, retry, requeue job, reserve, give up, requeue, reserve, ack")
	if state := s.stateOf("n"); state != "done" || s.accepts(txnOf(uniquePush("other", 1))) {
		t.Errorf("the job is %q, or another was accepted", state)
	}
}

func TestLeaseHasWorkerAndStart(t *testing.T) {
	s := newUniqueStore(t)
	s.play("lpush q a b")
	reserve := overHTTP(native.Reserve{Stack: "q", LeaseMs: 50, Worker: strings.Repeat("€", 50)})
	ack := native.Ack{Stack: "q", Lease: s.write(reserve).Lease}
	s.play("10 ms")
	s.write(overHTTP(native.Extend{Ack: ack, LeaseMs: 50}))
	s.ctx.Settings.MaxDataBytes = 1
	s.write(reserve)
	rows := s.read(native.ListLeases{Stack: "q"}).Page.Rows
	if rows[0].Worker != strings.Repeat("€", 42) || rows[0].Since != 1000 ||
		rows[1].Worker != "" || rows[1].Since != 1010 {
		t.Errorf("the leases are %+v", rows)
	}
}

func TestWorkerIsNoPartOfTheFingerprint(t *testing.T) {
	commands := func(worker string) [][]byte {
		one := native.Reserve{Stack: "\x80\x00", Worker: worker, Backoff: keyspace.Backoff{MaxMs: 128}}
		many := native.ReserveMany{Each: one}
		inElse := overHTTP(native.Txn{Else: []native.Step{{Do: "reserve", Encoded: overHTTP(one)}}})
		return [][]byte{overHTTP(one), overHTTP(many), txnOf(uniquePush("n", 0), one, many), inElse}
	}
	strip := newUniqueStore(t).Traits().Deduplication.WithoutGuard
	for i, bare := range commands("") {
		if got := strip(commands("host:1")[i]); !bytes.Equal(got, bare) || strip(bare) != nil {
			t.Errorf("without its worker, the command is %q, want %q", got, bare)
		}
	}
}

func TestUniqueImportAndExport(t *testing.T) {
	s, b := newUniqueStore(t), importItem(1, 0, 0)
	for _, member := range []string{
		"\x00\x00\x40\x01n\x01",     // a job that keeps its name
		"\x00\x05\x41\x01d\x00",     // a delayed job
		"\x00\x09\x60\x01n\x00",     // a kept name
		"\x00\x01\x60\x01n\x01",     // the same again
		"\x02\x09\x60\x01\"\x01",    // that of a done job
		"\x00\x09\x60\x01x\x00\x01", // one that has expired
	} {
		b.Parts = append(b.Parts, importPart(keyspace.Stack, true, 0, member, "")...)
	}
	if _, code := b.Validate(8, rules.Of(api.UniqueSince-1)); code != execution.BadRequest {
		t.Errorf("an older cluster answers with code %d", code)
	}
	s.wantPosition(b, 7)
	m := export.Moment{Data: s.Editor().Freeze(), LogTime: s.ctx.LogTime}
	var plain, detailed strings.Builder
	m.Write(&plain, export.Filter{})
	m.Write(&detailed, export.Filter{Details: true})
	for _, want := range []string{
		`"unique":[null,{"name":"n","keep":true}]`,
		`"end":"bottom","unique":{"name":"d"}`,
		`"kept":[{"name":"\"","ttl_ms":9,"done":true,"deliveries":2},{"name":"n","ttl_ms":9}]`,
	} {
		if !strings.Contains(detailed.String(), want) || strings.Contains(plain.String(), want) {
			t.Errorf("only the second export must have %s:\n%s%s", want, &plain, &detailed)
		}
	}
	if before, _, _ := strings.Cut(detailed.String(), `"kept"`); strings.Contains(before, `"unique"`) {
		t.Errorf("a job precedes its kept name:\n%s", &detailed)
	}
	s.play("lpop q, reserve, ack")
	if names, state := m.CountInStacks(export.Filter{}).UniqueNames, s.stateOf("n"); names != 4 ||
		state != "done" {
		t.Errorf("the export has %d names, and the acknowledged job is %q", names, state)
	}
}

// An undo merges a lost job into a stack that still keeps its name.
func TestUniqueMergedJobOwnsItsKeptName(t *testing.T) {
	for story, want := range map[string]string{
		"6 ms, reserve, ack":        "done",
		"6 ms, reserve, ack, 94 ms": "", // the merge does not prolong the name
		"cancel":                    "",
	} {
		s := newUniqueStore(t)
		s.play("keep, lpop q")
		b := importItem(1, 0, 0)
		keptName := importPart(keyspace.Stack, false, 0, "\x00\x7f\x60\x01n\x00", "")
		delayedJob := importPart(keyspace.Stack, true, 0, "\x00\x05\x40\x01n\x01", "v")
		b.Parts = append(keptName, delayedJob...)
		s.wantPosition(b, 2)
		s.play(story)
		if state := s.stateOf("n"); state != want {
			t.Errorf("%s: the job is %q, want %q", story, state, want)
		}
	}
}
