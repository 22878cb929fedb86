package languages

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

const (
	jobsStack = shopPrefix + "jobs"
	nextStack = shopPrefix + "next" // It has no worker.
	hourMs    = 3_600_000
)

// TestPipelineRules runs the scenarios on which the clients of all languages must agree.
func TestPipelineRules(t *testing.T) {
	t.Parallel()
	for _, rule := range []struct {
		name      string
		run       func(*shop, language)
		isLimited bool
	}{
		{name: "expired wait", run: expireWait},
		{name: "quota", run: waitForSpace},
		{name: "failed runs", run: recordFailedRuns},
		{name: "fan-in across languages", run: arriveAcrossLanguages},
		{name: "requeued wait", run: requeueWait},
		{name: "taken name", run: waitUnderTakenName},
		{name: "abandoned wait", run: abandonWait},
		{name: "deleted dead letters", run: deleteAlarms},
		{name: "refused steps", run: refuseSteps, isLimited: true},
		{name: "own ack", run: acknowledgeItself},
		{name: "lost replies", run: loseCommitReplies},
	} {
		for _, l := range languages {
			t.Run(rule.name+"/"+l.name, func(t *testing.T) {
				t.Parallel()
				rule.run(startShop(t, proc.Options{Nodes: 1}, rule.isLimited), l)
			})
		}
	}
}

// run runs one job in a stack to its end, and returns its receipt.
func (s *shop) run(stack, id string, calls ...call) receipt {
	s.t.Helper()
	s.push(stack, newScript(id, append(calls, report())...))
	s.awaitIdle(stack)
	ledger := readStack[receipt](s, ledgerStack)
	if len(ledger) == 0 || ledger[len(ledger)-1].ID != id {
		s.t.Fatalf("%s is not committed; the dead letters are %q", id, s.deadErrors(stack))
	}
	return ledger[len(ledger)-1]
}

// wantAnswers runs a job in jobsStack, and checks the answers of its calls.
func (s *shop) wantAnswers(want string, calls ...call) {
	s.t.Helper()
	id := fmt.Sprint("job-", s.countJobs(ledgerStack))
	if got := s.run(jobsStack, id, calls...).formatAnswers(); got != want {
		s.t.Fatalf("the answers are %s, want %s", got, want)
	}
}

// wantWaiting checks the IDs of the scripts that wait in nextStack, in their order.
func (s *shop) wantWaiting(want ...string) {
	s.t.Helper()
	var got []string
	for _, waiting := range readStack[script](s, nextStack) {
		got = append(got, waiting.ID)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("the jobs %q are waiting, want %q", got, want)
	}
}

// deadErrors returns the error of each dead letter, by its unique name.
func (s *shop) deadErrors(stack string) map[string]string {
	list, err := s.admin.ListDead(s.t.Context(), stack, client.ListDeadOptions{})
	must(s.t, err)
	found := map[string]string{}
	for _, letter := range list.Items {
		found[letter.Unique] = letter.Error
	}
	return found
}

// waitFor returns the call that makes a job in nextStack wait for an hour for parts.
func waitFor(unique string, parts ...string) call {
	kept := pushOptions{Unique: unique, KeepMs: hourMs}
	return enqueueWhen(nextStack, parts, newScript(unique), kept)
}

func follow(id string) call { return enqueueOnAck(nextStack, newScript(id), pushOptions{}) }

// Only the acknowledged run's steps count, and each run has a record in the shared format.
func recordFailedRuns(s *shop, l language) {
	w := s.startWorker(l, jobsStack)
	urgent := enqueueOnAck(nextStack, newScript("urgent"), pushOptions{First: true})
	r := s.run(jobsStack, "é/a", follow("usual"), urgent, setResult(0), failUntil(3))
	s.wantWaiting("urgent", "usual")
	s.awaitReport(w, "é/a", "not yet")

	keys := s.keys()
	runs := w.deliveries("began")
	if len(keys) != 3 || len(runs) != 3 {
		s.t.Fatalf("the runs %v have left the keys %q, want three of each", runs, keys)
	}
	for i, run := range runs {
		suffix, field, want := fmt.Sprint(run.lease), "error", "not yet"
		if run.lease == r.Lease {
			suffix, field, want = "done", "result", fmt.Sprint(r.Lease)
		}
		stored, err := s.admin.Get(s.t.Context(), jobsStack+".runs/é/a@"+suffix, client.ReadOptions{})
		must(s.t, err)
		var record map[string]any
		must(s.t, json.Unmarshal(stored.Value, &record))
		fields := []string{"began", "delivery", "ended", field, "job", "worker"}
		slices.Sort(fields)
		_, err = time.Parse("2006-01-02T15:04:05.999999999Z", fmt.Sprint(record["ended"]))
		isValid := err == nil && slices.Equal(slices.Sorted(maps.Keys(record)), fields) &&
			record["delivery"] == float64(i+1) && strings.Contains(fmt.Sprint(record[field]), want)
		if !isValid || stored.ExpiresIn <= 0 || stored.ExpiresIn > s.history {
			s.t.Errorf("run %d has the record %s, which expires in %v", i+1, stored.Value, stored.ExpiresIn)
		}
		if field == "error" && len(stored.Value) <= 128 {
			s.t.Errorf("the record %s would compete with locks at the quota", stored.Value)
		}
	}

	s.run(jobsStack, "é/a@1") // Its record begins like those of the shorter name.
	want := fmt.Sprintf(`[["done","failed 1","failed 2","ok 3"],"%d",null,null]`, r.Lease)
	for _, reader := range languages {
		s.startWorker(reader, shopPrefix+reader.name)
		got := s.run(shopPrefix+reader.name, "read", readHistory(jobsStack, "é/a"),
			readResult(jobsStack, "é/a"), readHistory(jobsStack, "b"), readResult(jobsStack, "b"))
		if got.formatAnswers() != want {
			s.t.Errorf("%s reads %s, want %s", reader.name, got.formatAnswers(), want)
		}
	}
}

// Each language completes the fan-ins of this one, with their options. A member's result outlasts
// its worker's history.
func arriveAcrossLanguages(s *shop, l language) {
	s.history = time.Millisecond
	s.startWorker(l, jobsStack)
	s.push(nextStack, newScript("old"))
	waiting := []string{"old"}
	for _, other := range languages {
		stack, name := shopPrefix+other.name, "for-"+other.name
		w := s.startWorker(other, stack)
		first := waitFor(name, "b", "a/é")
		first.Options.First = true
		delayed := waitFor("delayed-"+name, "a")
		delayed.Options.DelayMs = hourMs
		delayed.Options.Group = "acme"
		s.wantAnswers(`[false,true,false,["pending","a/é","b"]]`,
			first, first, delayed, readHistory(nextStack, name))

		member := s.run(stack, "member", setResult(0), arrive(nextStack, name, "a/é"))
		s.run(stack, "again", arrive(nextStack, name, "a/é"))
		s.awaitReport(w, "again", "ignored")
		s.wantWaiting(waiting...)
		s.run(stack, "last", arrive(nextStack, name, "b"))
		waiting = slices.Insert(waiting, 0, name)
		s.wantWaiting(waiting...)

		s.run(stack, "only", arrive(nextStack, "delayed-"+name, "a"))
		s.wantAnswers(fmt.Sprintf(`[true,["waiting"],["delayed"],"%d"]`, member.Lease), first,
			readHistory(nextStack, name), readHistory(nextStack, "delayed-"+name),
			readResult(stack, "member"))
	}
	s.wantJobs(nextStack+".dead", 0)
}

// After Keep, the job is a dead letter, a late part is ignored, and all keys expire. That letter
// does not displace the alarm of the next fan-in with its name.
func expireWait(s *shop, l language) {
	const keep = time.Second
	s.history = keep
	w := s.startWorker(l, jobsStack)
	brief := waitFor("sum", "a", "b")
	brief.Options.KeepMs = keep.Milliseconds()
	for letters := uint64(1); letters <= 2; letters++ {
		s.wantAnswers(`[false]`, brief)
		s.await("the job is dead", func() bool { return s.stack(nextStack+".dead").Size == letters })
		s.run(jobsStack, fmt.Sprint("late-", letters), arrive(nextStack, "sum", "a"))
		s.awaitReport(w, fmt.Sprint("late-", letters), "ignored")
		s.awaitNoKeys(2 * keep)
	}
	s.wantAnswers(`[["dead"],false,["pending","a"]]`,
		readHistory(nextStack, "sum"), waitFor("sum", "a"), readHistory(nextStack, "sum"))
	s.wantJobs(nextStack+".dead", 3)
	s.wantWaiting()
	s.run(jobsStack, "member", arrive(nextStack, "sum", "a"))
	s.wantJobs(nextStack+".dead", 2)
	s.wantWaiting("sum")
}

// After a wait has expired, only the success of a job that is newer than the wait makes it done.
func requeueWait(s *shop, l language) {
	s.startWorker(l, jobsStack)
	put := func(key, value string) {
		_, err := s.admin.Put(s.t.Context(), nextStack+key, []byte(value), client.PutOptions{})
		must(s.t, err)
	}
	const success = `{"job":1,"delivery":1,"worker":"w","began":"2027-01-08T09:00:00Z",` +
		`"ended":"2027-01-08T09:00:01Z"}`
	put(".when/sum", `{"id":"0123456789abcdef","parts":1,"push":{"value":"1","keep_ms":1000}}`)
	put(".when/sum/0123456789abcdef/a", "")
	put(".runs/sum@done", success)
	s.wantAnswers(`[["removed","a","ok 1"]]`, readHistory(nextStack, "sum"))
	put(".runs/sum@done", strings.Replace(success, "1", "1000000", 1))
	s.wantAnswers(`[["done","a","ok 1"]]`, readHistory(nextStack, "sum"))
}

// A wait under the name of another job does not vanish in silence, and none ends early.
func waitUnderTakenName(s *shop, l language) {
	w := s.startWorker(l, jobsStack)
	s.wantAnswers(`[false,true,false,true]`, waitFor("before"), waitFor("before", "a"),
		waitFor("during", "a"), waitFor("during"))
	s.wantWaiting("before")
	sameName := pushOptions{Unique: "during"}
	s.run(jobsStack, "other", enqueueOnAck(nextStack, newScript("other"), sameName))
	s.run(jobsStack, "member", arrive(nextStack, "during", "a"))
	s.awaitReport(w, "member", "another job has that name")
	s.wantWaiting("before", "other")
}

func abandonWait(s *shop, l language) {
	w := s.startWorker(l, jobsStack)
	s.wantAnswers(`[false,true,false,null]`, waitFor("sum", "a"), abandon(nextStack, "sum"),
		abandon(nextStack, "sum"), readHistory(nextStack, "sum"))
	s.wantJobs(nextStack+".dead", 0)
	s.run(jobsStack, "late", arrive(nextStack, "sum", "a"), follow("follow-up"))
	s.awaitReport(w, "late", "ignored")
	s.wantAnswers(`[false]`, waitFor("sum", "b"), arrive(nextStack, "sum", "b"))
	s.wantAnswers(`[false]`, abandon(nextStack, "sum"))
	s.wantWaiting("follow-up", "sum")
}

func deleteAlarms(s *shop, l language) {
	s.startWorker(l, jobsStack)
	s.wantAnswers(`[false]`, waitFor("sum", "a"))
	_, err := s.admin.DeleteStack(s.t.Context(), nextStack+".dead", client.WriteOptions{})
	must(s.t, err)
	s.run(jobsStack, "member", arrive(nextStack, "sum", "a"))
	s.wantWaiting("sum")
}

// A job whose step is invalid or forbidden runs once, writes nothing, and becomes a dead letter.
func refuseSteps(s *shop, l language) {
	for _, key := range []string{shopPrefix + "key", nextStack + ".when/foreign"} {
		_, err := s.admin.Put(s.t.Context(), key, []byte("text"), client.PutOptions{})
		must(s.t, err)
	}
	to := func(stack string, o pushOptions) call { return enqueueOnAck(stack, newScript(""), o) }
	refused := map[string]struct {
		calls  []call
		reason string
	}{
		"forbidden":      {[]call{to("other", pushOptions{})}, "refused"},
		"forbidden-part": {[]call{arrive("other", "sum", "a")}, "refused"},
		"wrong-type":     {[]call{to(shopPrefix+"key", pushOptions{})}, "refused"},
		"foreign-head":   {[]call{arrive(nextStack, "foreign", "a")}, "refused"},
		"follow-ups":     {slices.Repeat([]call{follow("")}, 100), "at most 100"},
		"parts":          {slices.Repeat([]call{arrive(nextStack, "sum", "a")}, 2), "only one part"},
		"long-part":      {[]call{arrive(nextStack, "sum", strings.Repeat("x", 500))}, "bytes"},
		"result":         {[]call{setResult(64<<10 - 1)}, "65537"},
		"first":          {[]call{to(nextStack, pushOptions{First: true, Group: "acme"})}, "irst"},
	}
	for id, c := range refused {
		s.push(jobsStack, newScript(id, append(c.calls, report())...))
	}
	w := s.startWorker(l, jobsStack)
	largest := append(slices.Repeat([]call{follow("ok")}, 99), setResult(64<<10-2),
		waitFor("sum", "a"), arrive(nextStack, "sum", "a"))
	s.run(jobsStack, "largest", largest...)
	s.wantJobs(nextStack, 100)
	s.wantJobs(ledgerStack, 1)
	if runs := w.deliveries("began"); len(runs) != len(refused)+1 {
		s.t.Errorf("the runs are %v, want one of each job", runs)
	}
	reasons := s.deadErrors(jobsStack)
	for id, c := range refused {
		if !strings.Contains(reasons[id], c.reason) {
			s.t.Errorf("the dead letter %s has the error %q, want %q in it", id, reasons[id], c.reason)
		}
		s.wantAnswers(`[["dead","failed 1"]]`, readHistory(jobsStack, id))
	}
}

// At the quota, a job with a follow-up keeps its lease and waits. Another job drops its record.
func waitForSpace(s *shop, l language) {
	s.lease = 5 * time.Second
	g := newGate(s.t)
	large := setResult(beyondReserve)
	s.push(jobsStack, newScript("chain", large, follow("follow-up"), g.hold()),
		newScript("leaf", large, g.hold()))
	w := s.startWorker(l, jobsStack)
	s.await("both jobs run", func() bool { return len(w.deliveries("holds")) >= 2 })
	restore := s.exceedQuota()
	g.open()
	s.awaitReport(w, "chain", "until there is space")
	s.awaitReport(w, "leaf", "not recorded")
	s.await("the wait outlasts a lease", func() bool {
		list, err := s.admin.Leases(s.t.Context(), jobsStack, client.LeasesOptions{})
		must(s.t, err)
		return len(list.Leases) == 1 && list.Leases[0].Running > s.lease*3/2
	})
	s.wantWaiting()
	restore()
	s.awaitIdle(jobsStack)
	s.wantWaiting("follow-up")
	if keys := s.keys(); !slices.Equal(keys, []string{jobsStack + ".runs/chain@done"}) {
		s.t.Errorf("the keys are %q, want only the record of the job that has waited", keys)
	}
}

// If a job acknowledges itself, its worker reports the lost steps, and records the result.
func acknowledgeItself(s *shop, l language) {
	g := newGate(s.t)
	s.push(jobsStack, newScript("own", follow("lost"), setResult(0), g.hold()))
	w := s.startWorker(l, jobsStack)
	s.await("the job runs", func() bool { return len(w.deliveries("holds")) > 0 })
	lease := w.deliveries("holds")[0].lease
	_, err := s.admin.Ack(s.t.Context(), jobsStack, lease, client.WriteOptions{})
	must(s.t, err)
	g.open()
	s.awaitReport(w, "own", "follow-ups")
	s.await("the run is recorded", func() bool { return len(s.keys()) > 0 })
	s.wantAnswers(fmt.Sprintf(`["%d"]`, lease), readResult(jobsStack, "own"))
	s.wantWaiting()
}

// A proxy loses the reply to every second transaction, after the node has executed it.
func loseCommitReplies(s *shop, l language) {
	const members = 12
	var transactions atomic.Int64
	proxy := queue{t: s.t, node: s.cluster.Node(1)}.startProxy(func(e exchange) {
		if e.operation != "txn" || transactions.Add(1)%2 == 0 {
			e.forward(e.ResponseWriter)
			return
		}
		e.forward(httptest.NewRecorder())
		panic(http.ErrAbortHandler)
	})
	s.env = append(s.env, "DRYSTONE_ENDPOINTS="+proxy)
	w := s.startWorker(l, jobsStack)
	var parts []string
	var jobs []script
	for i := range members {
		parts = append(parts, fmt.Sprint(i))
		jobs = append(jobs, newScript(parts[i], arrive(nextStack, "sum", parts[i]), report()))
	}
	s.wantAnswers(`[false]`, waitFor("sum", parts...))
	s.push(jobsStack, jobs[1:]...)
	s.awaitIdle(jobsStack)
	s.wantWaiting()
	s.push(jobsStack, jobs[0])
	s.awaitIdle(jobsStack)
	s.wantWaiting("sum")
	s.wantJobs(ledgerStack, 1+members)
	w.rejectLog("ignored")
	if transactions.Load() == 0 {
		s.t.Error("the worker has bypassed the proxy")
	}
}
