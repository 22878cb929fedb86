package replica

import (
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// unpacedBatches is how many batches may be without a result on any network. On a slow one, more
// may follow at intervals (pace.go). New requests wait for the next batch.
const unpacedBatches = 4

// retryMaxFactor bounds the pause between copies of a batch, in RetryMs: copies fill the log.
const retryMaxFactor = 16

// origin is this node's own stream of requests: numbered batches that are applied strictly in order
// (statemachine's node session), and so may be sent any number of times, to any leader. What was
// sent once is sent again unchanged until its result comes out of this node's own apply stream.
type origin struct {
	pending   []call        // never sent, in order of arrival
	ring      []outBatch    // sent and not done, ascending and without a gap
	sent      int           // those of ring that went to the current route
	last      uint64        // number of the newest batch
	serial    uint64        // of the newest request
	settings  bool          // a request for Settings is in the stream
	quotaOwed bool          // it has left out newer settings, because a member was not connected
	told      uint64        // number of the newest batch whose answers have left in Effects
	scratch   []api.Request // of the batch that is being encoded
	orphans   []uint64      // serials, ascending, of requests with results, whose callers have none

	sentAt  uint64 // when anything was last sent, or done
	retryMs uint64 // the wait before the next attempt
	blocked bool   // the leader refused: wait for another, or for retryMs
	timed   bool   // the leader has told its clock
	ahead   uint64 // by how much that is ahead of this node's, or less; modulo 2^64
	sample  uint64 // what the last answer said of that
	gap     uint64 // the newest batch that came out behind a missing one, since the last rewind
	rewound uint64 // the oldest batch when a gap made the stream start over
}

// outBatch is a batch that may be in somebody's log.
type outBatch struct {
	number    uint64
	encoded   []byte // immutable: transports and other replicas may hold it
	encodedAt uint64
	waiters   []waiter // by position of the request
	givenUp   api.Code // why encoded does nothing any more; "": it does
	bytes     int      // counted against MaxInflightBytes
}

// decoded is a batch that this node has encoded or taken.
func decoded(encoded []byte) api.Batch {
	b, err := api.DecodeBatch(encoded)
	assert(err == nil, "a node cannot read a batch that it holds")
	return b
}

// Submit hands in a request. Its answer comes in Effects.Answers, once, within timeoutMs or with
// the next Tick; 0 waits for ever. Serial and BudgetMs are set here, and Command must not change
// any more. It returns the serial, which names the request in this boot.
func (r *Replica) Submit(t Ticket, q api.Request, timeoutMs uint64) uint64 {
	o := &r.origin
	o.serial++
	q.Serial, q.BudgetMs = o.serial, 0
	c := call{waiter{ticket: t, serial: q.Serial, deadline: r.deadline(timeoutMs)}, q}
	w, size := &c.waiter, c.bytes()
	switch {
	case r.fenced:
		r.answer(w, notApplied(api.CodeQuarantined))
	case r.draining:
		r.answer(w, notApplied(api.CodeDraining))
	case r.inflightBytes > 0 && r.inflightBytes+size > r.config.MaxInflightBytes:
		r.answer(w, notApplied(api.CodeOverload))
	case !r.fits(&q, max(r.space.own, r.space.cluster)):
		r.answer(w, notApplied(api.CodeNoSpace))
	default:
		r.inflightBytes += size
		r.earliest = min(r.earliest, w.deadline)
		o.pending = append(o.pending, c)
	}
	return q.Serial
}

// mayCut says whether a new batch may be made. The first batch in a log begins with the settings: a
// node sends nothing else until the log holds a command, or its own stream begins with them.
func (r *Replica) mayCut() bool {
	o := &r.origin
	return (r.settled || o.settings) && len(o.pending) > 0 && r.now >= r.nextBatchAt()
}

// nextBatchAt returns when the batches without a result allow another one; never: after a result.
func (r *Replica) nextBatchAt() uint64 {
	ring := r.origin.ring
	if len(ring) < unpacedBatches {
		return 0
	}
	return r.pace.nextAt(1+len(ring)-unpacedBatches, ring[len(ring)-1].encodedAt)
}

// proposeSettings puts the settings into the stream of the first leader, before everything else.
func (r *Replica) proposeSettings() {
	o := &r.origin
	if r.settled || o.settings || r.fenced {
		return
	}
	o.settings = true
	settings := r.config.Settings.AtVersion(r.agreedVersion())
	o.quotaOwed = r.agreedVersion() == 0 && settings != r.config.Settings
	// It has no serial: it overtakes what waits, and serials ascend in the stream.
	c := call{waiter{deadline: never, internal: true}, api.Request{
		Kind: api.SettingsCommand,
		Command: api.EncodeSettings(nil, api.SettingsChange{
			IfUnset: true, Settings: settings,
		}),
	}}
	r.inflightBytes += c.bytes()
	o.pending = slices.Insert(o.pending, 0, c)
}

// proposeOwedQuota completes the settings of a new cluster, if proposeSettings could not tell
// whether all members know the newer ones. It does so before the cluster version is raised, so no
// operator can have changed them.
func (r *Replica) proposeOwedQuota() {
	o := &r.origin
	if !o.quotaOwed || r.agreedVersion() == 0 {
		return
	}
	o.quotaOwed = false
	flags := r.config.Settings.AtVersion(r.raise())
	owed := api.Settings{
		MaxDataBytes:   flags.MaxDataBytes,
		MaxScriptSteps: flags.MaxScriptSteps, MaxScriptBytes: flags.MaxScriptBytes,
	}
	if owed == (api.Settings{}) {
		return
	}
	o.serial++
	c := call{waiter{serial: o.serial, deadline: never, internal: true}, api.Request{
		Kind: api.SettingsCommand, Serial: o.serial,
		Command: api.EncodeSettings(nil, api.SettingsChange{Keep: api.KeepAll, Settings: owed}),
	}}
	r.inflightBytes += c.bytes()
	o.pending = append(o.pending, c)
}

// cut encodes what waits, up to limit bytes, as the next batch. Nothing changes until keep: a
// batch that was not sent leaves its requests where they were, and takes no number.
func (r *Replica) cut(limit int, admitted int64) (b outBatch, count int) {
	o := &r.origin
	calls, size := fit(o.pending, limit)
	assert(len(calls) > 0, "cut of an empty queue")
	requests := o.scratch[:0]
	for i := range calls {
		requests = append(requests, calls[i].request)
		if d := calls[i].deadline; d != never {
			assert(d > r.now, "cut of a request past its deadline")
			requests[i].BudgetMs = d - r.now
		}
	}
	b = outBatch{number: o.last + 1, encodedAt: r.now, bytes: size}
	// Ack: results up to there have left for their callers, but for those to be kept.
	encodedBytes := 64 + size - len(calls)*(requestOverheadBytes-requestHeadBytes)
	b.encoded = api.EncodeBatch(make([]byte, 0, encodedBytes), api.Batch{
		Node:     uint64(r.config.ID),
		Boot:     r.config.Boot,
		Number:   b.number,
		Ack:      o.told,
		Keep:     o.orphans,
		Admitted: admitted,
		Requests: requests,
	})
	clear(requests)
	o.scratch = requests
	return b, len(calls)
}

// keep makes a cut final: the batch left, or is about to.
func (r *Replica) keep(b outBatch, count int) {
	o := &r.origin
	b.waiters = make([]waiter, count)
	for i := range b.waiters {
		b.waiters[i] = o.pending[i].waiter
	}
	o.pending = taken(o.pending, count)
	o.orphans = nil
	o.last = b.number
	o.ring = append(o.ring, b)
	o.sent++
	o.sentAt = r.now
	assert(o.sent == len(o.ring), "a new batch overtook an older one")
}

// sendForwards sends the stream to another leader, once that has told its clock (reads.go). By it a
// batch says when it was encoded, so the leader knows how long it was on its way.
func (r *Replica) sendForwards() {
	o := &r.origin
	to := r.route.leader
	if to == 0 || to == r.config.ID || !o.timed || o.blocked || r.fenced {
		return
	}
	for ; o.sent < len(o.ring); o.sent++ {
		r.sendForward(to, &o.ring[o.sent])
	}
	for r.mayCut() {
		b, count := r.cut(r.maxBatchBytes(), 0)
		r.keep(b, count)
		r.sendForward(to, &b)
	}
}

func (r *Replica) sendForward(to raft.NodeID, b *outBatch) {
	r.origin.sentAt = r.now
	r.send(to, api.Forward{Batch: b.encoded, EncodedAt: b.encodedAt + r.origin.ahead})
}

// learnClock takes what an answer says of ahead. That is too little by as long as the answer was on
// its way, so the greater of the last two counts.
func (o *origin) learnClock(ahead uint64) {
	last := o.sample
	o.sample = ahead
	if o.timed && int64(last-ahead) > 0 {
		ahead = last
	}
	o.timed, o.ahead = true, ahead
}

// maxBatchBytes bounds one batch, so that an entry has room for a leader's own and for others'.
func (r *Replica) maxBatchBytes() int { return r.config.MaxEntryBytes / 2 }

// rerouteBatches starts the stream over: a new leader, or term, knows nothing of what was sent.
func (r *Replica) rerouteBatches() {
	o := &r.origin
	o.sent, o.blocked, o.retryMs, o.timed = 0, false, r.config.RetryMs, false
}

// retryBatches starts the stream over when a leader elsewhere has been silent for too long. A
// leader's own stream needs no timer: its batches are in its log, until it leads no more.
func (r *Replica) retryBatches() {
	o := &r.origin
	elsewhere := r.route.leader != 0 && r.route.leader != r.config.ID
	if !elsewhere || len(o.ring) == 0 || r.now-o.sentAt < o.retryMs || r.delaysLargeRetry() {
		return
	}
	o.sent, o.blocked = 0, false
	o.retryMs = min(2*o.retryMs, retryMaxFactor*r.config.RetryMs)
}

// delaysLargeRetry reports whether large batches need more time for their results. Each copy would
// take memory at all nodes, and the result may only be waiting behind a long request.
func (r *Replica) delaysLargeRetry() bool {
	const bytesPerRetry = 4 << 20
	o, bytes := &r.origin, uint64(0)
	for i := range o.ring {
		bytes += uint64(len(o.ring[i].encoded))
	}
	return !o.blocked && bytes >= bytesPerRetry &&
		(r.now-o.sentAt < o.retryMs+bytes/bytesPerRetry*r.config.RetryMs || r.Behind())
}

// onRefusal: the leader did not take a batch. Nothing more is sent until retryMs has passed or
// another node leads: it would only make a gap, and what was never sent can still be refused.
func (r *Replica) onRefusal(from raft.NodeID, m api.Refusal) {
	o := &r.origin
	r.observe()
	// A stale refusal: of an earlier boot, a past leader, or a batch that is done or not sent to it.
	if m.Boot != r.config.Boot || from != r.route.leader || o.sent == 0 ||
		m.Number < o.ring[0].number || m.Number > o.ring[o.sent-1].number {
		return
	}
	switch m.Code {
	case api.CodeNoSpace:
		r.onNoSpace(m.Number)
		return
	case api.CodeNeedsUpgrade: // it would refuse every copy
		at := int(m.Number - o.ring[0].number)
		o.ring[at].giveUp(m.Code)
		o.sent = min(o.sent, at)
		return
	}
	o.blocked, o.sentAt = true, r.now
}

// onBatchDone takes what the apply stream says of a batch of this boot.
func (r *Replica) onBatchDone(d statemachine.BatchDone) {
	o := &r.origin
	if d.Status == statemachine.BatchForgotten {
		r.fence()
		return
	}
	// A second copy in the log, or in the log of a second leader: it was answered before.
	if len(o.ring) == 0 || d.Number < o.ring[0].number {
		assert(d.Number <= o.last, "the log holds a batch that was never made")
		return
	}
	switch d.Status {
	case statemachine.BatchApplied:
		assert(d.Number == o.ring[0].number, "batches applied out of order")
		assert(len(d.Results) == len(o.ring[0].waiters), "a batch with another's results")
		r.finish(d.Results)
	case statemachine.BatchRepeated:
		assert(false, "a batch was applied without its result being seen")
	case statemachine.BatchGap:
		o.gap = max(o.gap, d.Number)
	default:
		assert(false, "unknown batch status")
	}
}

// fillGap starts the stream over when batches came out behind a missing one, once for each batch
// that is missed. The leader may have had a copy of the next one under way, and taken no second: if
// that comes out behind a gap too, it is sent again.
func (r *Replica) fillGap() {
	o := &r.origin
	if len(o.ring) > 0 && o.gap >= o.ring[0].number && o.rewound != o.ring[0].number {
		o.rewound, o.gap, o.sent = o.ring[0].number, 0, 0
	}
}

// finish answers the callers of the oldest batch and forgets it. Without results, all is unknown.
func (r *Replica) finish(results []api.Result) {
	o := &r.origin
	b := &o.ring[0]
	r.out.Answers = slices.Grow(r.out.Answers, len(b.waiters))
	for i := range b.waiters {
		w := &b.waiters[i]
		if results == nil {
			r.answer(w, unknown())
			continue
		}
		// Better to stop than to tell a caller what became of another's request.
		assert(results[i].Serial == w.serial, "a result of another request")
		if w.orphan {
			o.orphans = append(o.orphans, w.serial)
			r.out.LateResults = append(r.out.LateResults, results[i])
		}
		result := results[i]
		if b.givenUp != "" && (result.Code == api.CodeBadCommand || result.Code == api.CodeFenced) {
			// The log did not see the request, nor its key: what an earlier attempt did stands.
			result = notApplied(b.givenUp)
		}
		a := Answer{Result: result}
		if result.Code == api.CodeFenced && !w.gone {
			a.Fenced = &Fenced{Request: decoded(b.encoded).Requests[i], Until: w.deadline}
		}
		r.answerWith(w, a)
	}
	r.inflightBytes -= b.bytes
	o.ring = slices.Delete(o.ring, 0, 1)
	o.sent = max(o.sent-1, 0)
	o.sentAt, o.retryMs = r.now, r.config.RetryMs
	o.blocked = o.blocked && len(o.ring) > 0
}

// fence ends the stream: a newer boot of this node is in the log, and nothing of this one counts.
func (r *Replica) fence() {
	r.fenced = true
	for len(r.origin.ring) > 0 {
		r.finish(nil)
	}
	r.refuseWhere(api.CodeQuarantined, func(call) bool { return true })
}

// answer gives a caller its outcome, if it still waits.
func (r *Replica) answer(w *waiter, result api.Result) { r.answerWith(w, Answer{Result: result}) }

func (r *Replica) answerWith(w *waiter, a Answer) {
	if w.gone || w.internal {
		return
	}
	w.gone, w.orphan = true, a.Result.Outcome == api.Unknown
	a.Ticket, a.Result.Serial = w.ticket, w.serial
	r.out.Answers = append(r.out.Answers, a)
}

func notApplied(c api.Code) api.Result {
	return api.Result{Outcome: api.NotApplied, Code: c}
}

func unknown() api.Result {
	return api.Result{Outcome: api.Unknown, Code: api.CodeOutcomeUnknown}
}
