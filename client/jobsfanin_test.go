package client_test

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestFanInsOfTwo(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.loseReplies()
		mail := r.queue("mail")
		for _, name := range pipeNames(200) {
			r.when(mail, name, "a", "b")
		}
		var all sync.WaitGroup
		for _, part := range []string{"a", "b"} {
			r.fill(r.queue(part), pipeNames(200)...)
			all.Go(func() {
				o := client.WorkOptions{Concurrency: 4}
				r.drain(r.queue(part), o, func(v string, j *client.Job) error {
					time.Sleep(20 * time.Millisecond)
					return mail.Arrive(j, v, part)
				})
			})
		}
		all.Wait()
		r.expectSize("mail", 200)
		if !r.when(mail, "7", "a", "b").Duplicate || r.reported("ignored") > 0 {
			r.Error("a completed fan-in began again, or a part was ignored", r.reports)
		}
		r.skip(15 * pipeDay)
		time.Sleep(time.Minute)
		r.expectSize("mail.dead", 0)
		r.expectNoKeys()
	})
}

func TestFanInOfTenThousand(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.loseReplies()
		rows, sum := r.queue("rows"), r.queue("sum")
		parts := pipeNames(10_000)
		r.when(sum, "all", parts...)
		// Some parts arrive twice, which must not make up for the one that is held back.
		_, err := rows.EnqueueMany(r.Context(), slices.Concat(parts[1:], parts[1:20]), nil)
		r.check(err)
		arrive := func(v string, j *client.Job) error { return sum.Arrive(j, "all", v) }
		var all sync.WaitGroup
		for range 3 {
			all.Go(func() { r.drain(rows, client.WorkOptions{Concurrency: 100}, arrive) })
		}
		all.Wait()
		r.expectHistory(sum, "all", "pending [0] 0")
		r.expectSize("sum", 0)
		if r.reported("ignored") != 19 {
			r.Error(r.reports)
		}
		r.fill(rows, "0")
		r.drain(rows, client.WorkOptions{}, arrive)
		r.expectHistory(sum, "all", "waiting [] 0")
		r.expectSize("sum", 1)
	})
}

func TestFanInWritesMarkersTogether(t *testing.T) {
	// The last transaction has space for 124 markers beside the head.
	for parts, want := range map[int][2]int{124: {1, 1}, 125: {2, 2}, 33*128 + 1: {34, 4}} {
		check := func(r *pipeRig) {
			link := zoneLink{selects: func(path string, _ []byte) bool { return path == "/v1/txn" }}
			link.connect(r)
			sum := r.queue("sum")
			r.when(sum, "all", pipeNames(parts)...)
			if got := [2]int{link.requests, link.roundTrips}; got != want {
				r.Errorf("%d parts took %v requests and round trips, want %v", parts, got, want)
			}
			h, err := sum.History(r.Context(), "all")
			if h.State != client.JobPending || len(h.Missing) != parts {
				r.Error(h.State, len(h.Missing), err)
			}
			again := r.when(sum, "all", pipeNames(parts)...)
			if !again.Duplicate || link.requests != want[0]+1 {
				r.Errorf("the second call returns %+v after %d requests", again, link.requests-want[0])
			}
		}
		t.Run(strconv.Itoa(parts), func(t *testing.T) { withPipeRig(t, check) })
	}
}

func TestFanInOnANarrowLink(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		isTxn := func(path string, _ []byte) bool { return path == "/v1/txn" }
		link := zoneLink{selects: isTxn, transferTime: 800 * time.Millisecond}
		link.connect(r)
		r.when(r.queue("sum"), "all", pipeNames(17*128+1)...)
		if link.requests != 18 || link.roundTrips != 18 {
			r.Errorf("%d requests took %d round trips", link.requests, link.roundTrips)
		}
	})
}

// The head must not be written if one of the concurrent transactions fails.
func TestFanInNeedsAllMarkers(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		isOnePart := func(_ string, body []byte) bool { return strings.Contains(string(body), `/500"`) }
		link := zoneLink{selects: isOnePart, hangs: func(string) bool { return true }}
		link.connect(r)
		o := client.EnqueueOptions{Unique: "all", Keep: pipeDay}
		_, err := r.queue("sum").EnqueueWhen(r.Context(), pipeNames(1000), "", o)
		_, historyErr := r.queue("sum").History(r.Context(), "all")
		if err == nil || !errors.Is(historyErr, client.ErrNoSuchJob) {
			r.Errorf("EnqueueWhen returns %v, and History %v", err, historyErr)
		}
	})
}

func TestFanInLateMembers(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		ctx, mail, members := r.Context(), r.queue("mail"), r.queue("members")
		orders := []string{"requeued", "replaced", "late", "abandoned"}
		for _, name := range orders {
			r.when(mail, name, "a", "b")
			r.fill(members, name+" a", name+" b")
		}
		isBroken := true
		work := func() {
			r.drain(members, client.WorkOptions{History: time.Hour}, func(v string, j *client.Job) error {
				name, part, _ := strings.Cut(v, " ")
				if isBroken && part == "b" {
					return client.GiveUp(errors.New("out of stock"))
				}
				return errors.Join(j.SetResult(v), mail.Arrive(j, name, part))
			})
		}
		id := func(q pipeJobs, name string) uint64 {
			status, err := q.Get(ctx, name)
			r.check(err)
			return status.Job
		}
		requeue := func(q pipeJobs, name string) {
			_, err := r.c.RequeueJob(ctx, q.Stack(), id(q, name), client.WriteOptions{})
			r.check(err)
		}
		work()
		isBroken = false
		r.skip(3 * pipeDay)
		r.expectHistory(mail, "requeued", "pending [b] 0")
		requeue(members, "requeued b")
		_, err := r.c.CancelJob(ctx, "members", id(members, "replaced b"), client.WriteOptions{})
		r.check(err)
		r.fill(members, "replaced b")
		if abandoned, err := mail.Abandon(ctx, "abandoned"); !abandoned {
			r.Fatal(err)
		}
		requeue(members, "abandoned b")
		work()
		r.expectSize("mail", 2)
		var result string
		if err := members.Result(ctx, "requeued a", &result); result != "requeued a" {
			r.Error("the sibling's result has not outlasted History:", err)
		}

		r.skip(5 * pipeDay)
		time.Sleep(time.Minute)
		r.expectSize("mail.dead", 1)
		r.expectHistory(mail, "late", "dead [b] 0")
		requeue(members, "late b")
		work()
		r.expectSize("mail", 2)
		if r.reported("ignored") != 2 {
			r.Error(r.reports)
		}
		requeue(mail, "late")
		r.expectSize("mail", 3)
		r.drain(mail, client.WorkOptions{History: time.Hour}, succeed)
		r.expectHistory(mail, "late", "done [b] 1")
		r.skip(15 * pipeDay)
		r.expectNoKeys()
	})
}

func TestFanInSurvivesDeletionOfDeadStack(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		r.when(mail, "7", "a")
		_, err := r.c.DeleteStack(r.Context(), "mail.dead", client.WriteOptions{})
		r.check(err)
		r.fill(members, "a")
		r.drain(members, client.WorkOptions{}, func(v string, j *client.Job) error {
			return mail.Arrive(j, "7", v)
		})
		r.expectSize("mail", 1)
	})
}

func TestFanInGroupAndDelay(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		for _, name := range []string{"whole", "short", "short too"} {
			_, err := mail.EnqueueWhen(r.Context(), []string{"a"}, name, client.EnqueueOptions{
				Unique: name, Keep: pipeDay, Delay: time.Hour, Group: "acme", GroupConcurrency: 1,
			})
			r.check(err)
		}
		r.fill(members, "whole")
		r.drain(members, client.WorkOptions{}, func(v string, j *client.Job) error {
			return mail.Arrive(j, v, "a")
		})
		r.expectHistory(mail, "whole", "delayed [] 0")
		requeued, err := r.c.RequeueAll(r.Context(), "mail", client.RequeueOptions{})
		if err != nil || requeued.Moved > 0 {
			r.Fatal("a requeue has moved an alarm:", err)
		}
		r.skip(pipeDay)
		time.Sleep(time.Minute)
		r.expectSize("mail.dead", 2)
	})
}

func TestFanInAtTheQuota(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		rows, sum := r.queue("rows"), r.queue("sum")
		r.when(sum, "all", pipeNames(50)...)
		r.fill(rows, pipeNames(50)...)
		r.reachQuota()
		arrive := func(v string, j *client.Job) error {
			return errors.Join(j.SetResult(strings.Repeat("x", 8<<10)), sum.Arrive(j, "all", v))
		}
		// A worker that waits for space still stops.
		stop := make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(stop) })
		r.drain(rows, client.WorkOptions{Concurrency: 4, History: time.Hour, Drain: stop}, arrive)
		r.expectSize("sum", 0)
		if r.reported("until there is space") == 0 {
			r.Error(r.reports)
		}
		_, err := r.c.Delete(r.Context(), "ballast", client.DeleteOptions{})
		r.check(err)
		r.drain(rows, client.WorkOptions{Concurrency: 4, History: time.Hour}, arrive)
		r.expectSize("sum", 1)
		for _, name := range pipeNames(50) {
			r.expectHistory(rows, name, "done [] 1")
		}
	})
}

func TestFanInBesideOldDeadLetter(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		name := strings.Repeat("ä", client.MaxUniqueBytes/2)
		for dead := range 3 {
			r.when(mail, name, "a")
			r.expectHistory(mail, name, "pending [a] 0")
			r.skip(8 * pipeDay)
			r.expectSize("mail.dead", dead+1)
			letters, err := r.c.ListDead(r.Context(), "mail", client.ListDeadOptions{Newest: true})
			r.check(err)
			if h := r.expectHistory(mail, name, "dead [a] 0"); h.Job != letters.Items[0].Job {
				r.Error("History names an older dead letter:", h.Job)
			}
			r.skip(8 * pipeDay)
		}
		r.when(mail, name, "a")
		r.fill(members, "a")
		r.drain(members, client.WorkOptions{}, func(v string, j *client.Job) error {
			return mail.Arrive(j, name, v)
		})
		r.skip(15 * pipeDay)
		r.expectSize("mail", 1)
		r.expectSize("mail.dead", 3)
	})
}

func TestFanInWithForeignHead(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		r.when(mail, "redirected", "a")
		head, err := r.c.Get(r.Context(), "mail.when/redirected", client.ReadOptions{})
		r.check(err)
		for name, value := range map[string]string{
			"text": "text", "empty": "{}",
			"redirected": strings.Replace(string(head.Value), `"push":{`, `"push":{"stack":"other",`, 1),
		} {
			_, err := r.c.Put(r.Context(), "mail.when/"+name, []byte(value), client.PutOptions{TTL: pipeDay})
			r.check(err)
			r.fill(members, name)
		}
		r.drain(members, client.WorkOptions{Concurrency: 3}, func(v string, j *client.Job) error {
			return mail.Arrive(j, v, "a")
		})
		r.expectSize("members.dead", 2)
		r.expectSize("mail", 1)
		r.expectSize("other", 0)
	})
}

// A call that fails at any of its requests reports that, and its repeat completes the fan-in.
func TestFanInCallsReportErrors(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		ctx, o := r.Context(), client.EnqueueOptions{Unique: "7", Keep: 7 * pipeDay}
		expectForbidden := func(call string, err error) {
			if !errors.Is(err, client.ErrForbidden) {
				r.Errorf("%s: %v", call, err)
			}
		}
		for _, path := range []string{"/v1/stacks/mail/job", "/v1/txn"} {
			r.refuseOnce(path, http.StatusForbidden, "forbidden")
			_, err := r.queue("mail").EnqueueWhen(ctx, pipeNames(200), "", o)
			expectForbidden("EnqueueWhen at "+path, err)
		}
		if r.when(r.queue("mail"), "7", pipeNames(200)...).Duplicate {
			r.Error("a failed call has created the fan-in")
		}
		for _, path := range []string{"/v1/kv/", "/v1/kv/mail.when/7/"} {
			r.refuseOnce(path, http.StatusForbidden, "forbidden")
			_, err := r.queue("mail").History(ctx, "7")
			expectForbidden("History at "+path, err)
		}
		r.refuseOnce("/v1/kv/", http.StatusForbidden, "forbidden")
		_, err := r.queue("mail").Abandon(ctx, "7")
		expectForbidden("Abandon", err)

		r.skip(8 * pipeDay)
		_, err = r.c.DeleteStack(ctx, "mail.dead", client.WriteOptions{})
		r.check(err)
		h, err := r.queue("mail").History(ctx, "7")
		if h.State != client.JobRemoved || len(h.Missing) != 200 {
			r.Error(h.State, len(h.Missing), err)
		}
	})
}

// A worker of the dead letters has postponed an older job of the name.
func TestFanInBesideDelayedDeadLetter(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		for _, name := range []string{"expires", "completes"} {
			o := client.EnqueueOptions{Unique: name, Delay: pipeDay}
			_, err := r.queue("mail.dead").Enqueue(r.Context(), "old", o)
			r.check(err)
			r.when(mail, name, "a")
		}
		r.fill(members, "completes")
		r.drain(members, client.WorkOptions{}, func(v string, j *client.Job) error {
			return mail.Arrive(j, v, "a")
		})
		r.skip(8 * pipeDay)
		r.expectSize("mail", 1)
		r.expectSize("mail.dead", 3) // both old letters, and the job that has expired
	})
}

func TestFanInWithTakenName(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		mail, members := r.queue("mail"), r.queue("members")
		r.when(mail, "before")
		r.drain(mail, client.WorkOptions{}, succeed)
		if !r.when(mail, "before", "a").Duplicate {
			r.Error("the job was accepted, although its name is kept for another")
		}
		r.when(mail, "during", "a")
		r.when(mail, "free", "a")
		if !r.when(mail, "during").Duplicate {
			r.Error("a call without parts has run the pending job early")
		}
		r.expectSize("mail", 0)
		r.fill(mail, "during")
		r.fill(members, "during", "free")
		r.drain(members, client.WorkOptions{}, func(v string, j *client.Job) error {
			return mail.Arrive(j, v, "a")
		})
		r.expectSize("mail", 2)
		if len(r.reports) != 1 ||
			r.reported(`"during" of stack "mail" was not added`) != 1 {
			r.Error(r.reports)
		}
	})
}

// loseReplyInLongOutage loses the reply to the next transaction, in an outage that outlasts the
// cluster's memory of that request.
func (r *pipeRig) loseReplyInLongOutage() {
	var outageEnd atomic.Int64
	node := r.newHTTP().Transport
	failing := roundTripFunc(func(q *http.Request) (*http.Response, error) {
		if time.Now().UnixNano() < outageEnd.Load() {
			return nil, io.ErrUnexpectedEOF
		}
		response, err := node.RoundTrip(q)
		end := time.Now().Add(11 * time.Minute).UnixNano()
		if err == nil && q.URL.Path == "/v1/txn" && outageEnd.CompareAndSwap(0, end) {
			response.Body.Close()
			return nil, io.ErrUnexpectedEOF
		}
		return response, err
	})
	r.reconnect(client.Options{HTTP: &http.Client{Transport: failing}})
}

// sleepToSharedEnd lets the running jobs end together, so that their results usually share a batch.
func sleepToSharedEnd() {
	const period = 10 * time.Second
	time.Sleep(time.Until(time.Now().Add(time.Second).Truncate(period).Add(period)))
}

// The batch is split after the outage, and each of its jobs then finds the wait ended.
func TestFanInLastBatchThroughLongOutage(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		parts := pipeNames(2)
		r.fill(r.queue("first"), parts...)
		r.when(r.queue("mail"), "7", parts...)
		r.loseReplyInLongOutage()
		o := client.WorkOptions{Concurrency: len(parts)}
		r.drain(r.queue("first"), o, func(v string, j *client.Job) error {
			sleepToSharedEnd()
			return r.queue("mail").Arrive(j, "7", v)
		})
		r.expectSize("mail", 1)
		if r.reported("is ignored") > 0 {
			r.Error(r.reports)
		}
	})
}

func TestFanInAckThroughLongOutage(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.fill(r.queue("first"), "a")
		r.when(r.queue("mail"), "7", "a", "b")
		r.loseReplyInLongOutage()
		o := client.WorkOptions{History: time.Hour}
		r.drain(r.queue("first"), o, func(v string, j *client.Job) error {
			// A quick job frees its slot early, and Work could then end before the outage does.
			time.Sleep(time.Second)
			return errors.Join(j.SetResult(v), r.queue("mail").Arrive(j, "7", v))
		})
		if r.reported("has not written") > 0 || r.reported("were written") != 1 {
			r.Error(r.reports)
		}
		r.skip(pipeDay)
		r.expectHistory(r.queue("mail"), "7", "pending [b] 0")
		r.expectResult(r.queue("first"), "a", "a")
	})
}

// One batch has an arrival, a plain follow-up, and an ignored part whose follow-up is refused too.
func TestFanInSharesBatchWithOtherResults(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		_, err := r.c.Put(r.Context(), "key", nil, client.PutOptions{})
		r.check(err)
		mail, members := r.queue("mail"), r.queue("members")
		r.when(mail, "7", "0", "3", "6", "9")
		r.fill(members, pipeNames(12)...)
		var runs atomic.Int64
		r.drain(members, client.WorkOptions{Concurrency: 12}, func(v string, j *client.Job) error {
			runs.Add(1)
			sleepToSharedEnd()
			switch number, _ := strconv.Atoi(v); number % 3 {
			case 0:
				return mail.Arrive(j, "7", v)
			case 1:
				return r.queue("next").EnqueueOnAck(j, v, client.EnqueueOptions{})
			}
			return errors.Join(mail.Arrive(j, "unknown", v),
				r.queue("key").EnqueueOnAck(j, v, client.EnqueueOptions{}))
		})
		r.expectSize("mail", 1)
		r.expectSize("next", 4)
		r.expectSize("members.dead", 4)
		if runs.Load() != 12 {
			r.Error(runs.Load(), "runs")
		}
	})
}

// ttlDropper is a proxy that removes the remaining TTL from responses.
type ttlDropper struct{ http.RoundTripper }

func (d ttlDropper) RoundTrip(q *http.Request) (*http.Response, error) {
	response, err := d.RoundTripper.RoundTrip(q)
	if err == nil {
		response.Header.Del("Drystone-Expires-In-Ms")
	}
	return response, err
}

func TestFanInBehindProxyThatDropsTTL(t *testing.T) {
	withPipeRig(t, func(r *pipeRig) {
		r.reconnect(client.Options{HTTP: &http.Client{Transport: ttlDropper{r.newHTTP().Transport}}})
		mail, members := r.queue("mail"), r.queue("members")
		r.when(mail, "7", "a")
		r.fill(members, "a")
		r.drain(members, client.WorkOptions{History: time.Hour}, func(v string, j *client.Job) error {
			return errors.Join(j.SetResult(v), mail.Arrive(j, "7", v))
		})
		r.skip(13 * pipeDay)
		r.expectResult(members, "a", "a")
		if !r.when(mail, "7", "a").Duplicate {
			r.Error("the completed fan-in began again")
		}
	})
}
