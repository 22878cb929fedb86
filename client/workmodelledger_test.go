package client_test

import (
	"context"
	"encoding/json"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
)

// jobLedger follows each lease of TestWorkModel by the requests that the store has executed. The
// callers of its methods hold mu.
type jobLedger struct {
	*trial
	lease         time.Duration
	maxDeliveries int

	leases     map[uint64]*leaseRecord
	unfinished int           // jobs that are neither acknowledged nor dead by a request
	lastChange time.Duration // when the last lease was resolved, or will expire
}

type leasedItem struct {
	Stack                  string
	Lease, Job, Deliveries uint64
}

// resultStep is an ack or a nack.
type resultStep struct {
	Do      string
	Count   any // false in an uncounted nack
	Error   string
	DelayMs int64 `json:"delay_ms"`
	Dead    bool
}

type leaseRecord struct {
	worker            *modelWorker
	item              leasedItem
	startedAt, endsAt time.Duration
	ctx               context.Context // of the function, once it has returned
	result            resultStep      // that the function's result calls for; zero while it runs

	// mayGoUnseen is set if the link may have dropped the reply to a long poll. The worker cannot tell
	// that from a poll that still waits, so the lease can expire before its retry.
	mayGoUnseen bool

	isFromLongPoll      bool
	hasStarted, isQuick bool
	isResolved          bool // the store has applied an ack or a nack
	isAckedByJob        bool
	isRenewedAfterAck   bool
	isEndedByOthers     bool
	isAckReported       bool // OnError has got that the job failed after its own ack
	isReported          bool // OnError has got an error about the lease
}

func (g *jobLedger) isLast(l *leaseRecord) bool {
	return g.maxDeliveries > 0 && l.item.Deliveries >= uint64(g.maxDeliveries)
}

// enter takes a request of a worker that the store has executed.
func (g *jobLedger) enter(k *modelWorker, r *http.Request, body, replyText []byte, isReplay bool) {
	type step struct {
		resultStep
		Lease uint64
	}
	type reserved struct{ Items []leasedItem }
	var request struct {
		step
		Then   []step
		WaitMs int `json:"wait_ms"`
	}
	var reply struct {
		reserved
		Results []reserved
	}
	if r.Method != http.MethodPost || len(body) == 0 {
		return
	}
	g.require(json.Unmarshal(body, &request) == nil && json.Unmarshal(replyText, &reply) == nil,
		"the ledger can read each request")
	request.Do = path.Base(r.URL.Path)
	for _, s := range append(request.Then, request.step) {
		l := g.leases[s.Lease]
		switch {
		case l == nil || isReplay:
		case s.Do == "extend":
			g.enterRenewal(l)
		default:
			g.enterResult(l, s.resultStep)
		}
	}
	for _, result := range append(reply.Results, reply.reserved) {
		for _, item := range result.Items {
			if g.leases[item.Lease] == nil {
				g.record("the store leases %+v to %s", item, k.link.name)
				g.leases[item.Lease] = &leaseRecord{
					worker: k, item: item, endsAt: g.elapsed() + g.lease,
					isFromLongPoll: request.WaitMs > 0,
					mayGoUnseen:    request.WaitMs > 0 && k.link.isDropping(r),
				}
			}
		}
	}
}

// checkRenewal takes a request that a worker sends. After a job's own ack, one renewal finds that
// out. Further ones could fail, and end the job.
func (g *jobLedger) checkRenewal(r *http.Request, body []byte) {
	var renewal struct{ Lease uint64 }
	if path.Base(r.URL.Path) != "extend" || json.Unmarshal(body, &renewal) != nil {
		return
	}
	l := g.leases[renewal.Lease]
	if l.isAckedByJob && l.worker.link.isCalm(0, g.elapsed()) {
		g.require(!l.isRenewedAfterAck, "an acknowledged job is not renewed")
		l.isRenewedAfterAck = true
	}
}

func (g *jobLedger) enterRenewal(l *leaseRecord) {
	now := g.elapsed()
	// A worker counts the lease of a long poll from the start of that poll.
	if !l.isFromLongPoll && l.worker.link.isCalm(0, now) {
		g.require(l.endsAt-now < g.lease*7/8, "a fresh lease is not renewed")
	}
	l.endsAt = now + g.lease
}

func (g *jobLedger) enterResult(l *leaseRecord, got resultStep) {
	g.record("the store applies %+v to lease %d", got, l.item.Lease)
	want := l.result
	if !l.hasStarted {
		want = resultStep{Do: "nack", Count: false}
	}
	isCounted := got.Do == "nack" && got.Count == nil
	if isCounted && g.isLast(l) { // the store moves the job to the dead letters, whatever these are
		want.Dead = got.Dead
		want.DelayMs = got.DelayMs
	}
	if strings.Contains(got.Error, want.Error) {
		want.Error = got.Error
	}
	g.require(got == want, "the result is that of the function")
	g.require(l.ctx == nil || l.ctx.Err() != nil, "a job's context ends with its function")
	g.require(!isCounted || l.isReported, "OnError comes before the nack")
	g.resolve(l, got.Do == "ack" || got.Dead || isCounted && g.isLast(l))
}

func (g *jobLedger) resolve(l *leaseRecord, endsJob bool) {
	l.isResolved = true
	g.lastChange = g.elapsed()
	if endsJob {
		g.unfinished--
	}
}

func (g *jobLedger) enterFailure(e *client.JobError) {
	l := g.leases[e.Job.Lease]
	g.require(l.result.Error != "" && !l.isReported, "only a failed job has a JobError, and one")
	g.require(strings.Contains(e.Err.Error(), l.result.Error), "a JobError has the cause")
	g.require(e.Dead == (l.result.Dead || g.isLast(l)), "a JobError announces a dead letter")
	g.require(!e.LeaseEnded || l.isResolved || l.endsAt <= g.elapsed(), "LeaseEnded is true")
	l.isReported = true
}

// isEmpty reports whether every job is acknowledged or dead. The last lease of a job may also have
// expired.
func (g *jobLedger) isEmpty() bool {
	unfinished := g.unfinished
	for _, l := range g.leases {
		if !l.isResolved && l.endsAt <= g.elapsed() && g.isLast(l) {
			unfinished--
			g.lastChange = max(g.lastChange, l.endsAt)
		}
	}
	return unfinished == 0
}

var leaseInReport = regexp.MustCompile(`\(lease (\d+)\)`)

// leaseIn returns the lease that a report names, or nil.
func (g *jobLedger) leaseIn(report string) *leaseRecord {
	match := leaseInReport.FindStringSubmatch(report)
	if match == nil {
		return nil
	}
	id, _ := strconv.ParseUint(match[1], 10, 64)
	return g.leases[id]
}
