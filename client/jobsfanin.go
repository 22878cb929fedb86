package client

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A fan-in is a pending job, which waits outside its stack until all its parts have arrived. The
// clients of all languages store it alike (docs/reference/semantics.md#pipelines):
//
//	STACK.when/NAME          the head, a fanIn in JSON; it lasts for twice Keep
//	STACK.when/NAME/ID       the counter of missing parts; it lasts for Keep
//	STACK.when/NAME/ID/PART  a marker for each missing part; it lasts for twice Keep
//
// It also has an alarm, which is a copy of the job that is delayed for Keep in STACK.dead. The last
// arrival cancels the alarm. So a fan-in that never completes becomes a dead letter, and its keys
// expire, without the help of any client.

// MaxParts is how many parts a job can wait for.
const MaxParts = 100_000

const (
	fanInIDDigits    = 16
	alarmSuffixBytes = 8
	maxFanInKeep     = maxDelay / 2
	// maxMarkerWrites is how many transactions of markers are sent at a time. With the longest names,
	// they have about as many bytes as one request of EnqueueMany.
	maxMarkerWrites = 16
	// markerBatchShare divides Options.Timeout into the time that such a batch should take. On a
	// narrow link, a wider batch would time out as a whole.
	markerBatchShare = 10
)

// fanIn is the head of a fan-in.
type fanIn struct {
	ID    string   `json:"id"` // separates this fan-in from an earlier one of the same name
	Parts int      `json:"parts"`
	Push  *jobPush `json:"push,omitempty"`  // nil once the job is enqueued
	Alarm string   `json:"alarm,omitempty"` // the alarm's unique name, if it is not the job's

	name fanInName
	ttl  time.Duration // of the head
}

// fanInName identifies a fan-in by the stack and the unique name of its job.
type fanInName struct{ stack, unique string }

func (n fanInName) headKey() string   { return n.stack + ".when/" + n.unique }
func (n fanInName) deadStack() string { return n.stack + ".dead" }

func (f *fanIn) counterKey() string           { return f.name.headKey() + "/" + f.ID }
func (f *fanIn) markerKey(part string) string { return f.counterKey() + "/" + part }
func (f *fanIn) alarmName() string            { return cmp.Or(f.Alarm, f.name.unique) }

// checkPart refuses a part whose marker would have no valid name.
func (n fanInName) checkPart(part string) error {
	maxBytes := maxNameBytes - len(n.headKey()) - len("//") - fanInIDDigits
	switch {
	case maxBytes < 1:
		return invalidOptions(fmt.Sprintf("The names of the stack and the job leave no space for a "+
			"part in a key of %d bytes; shorten them.", maxNameBytes))
	case part == "" || len(part) > maxBytes || notUTF8(part):
		return invalidOptions(fmt.Sprintf("The part %.60q is invalid: with this stack and name, it "+
			"must be 1 to %d bytes of UTF-8.", part, maxBytes))
	}
	return nil
}

// checkParts refuses an invalid list of parts, which must be sorted.
func (n fanInName) checkParts(parts []string) error {
	if len(parts) > MaxParts {
		return invalidOptions(fmt.Sprintf("The job has %d parts; it can wait for at most %d.",
			len(parts), MaxParts))
	}
	for i, part := range parts {
		if err := n.checkPart(part); err != nil {
			return err
		}
		if i > 0 && part == parts[i-1] {
			return invalidOptions(fmt.Sprintf("The part %.60q is listed twice.", part))
		}
	}
	return nil
}

// EnqueueWhen adds a pending job, which is enqueued when each of the parts has arrived: see Arrive.
// Without parts, it is Enqueue. It sends a request for each 128 parts, up to 16 at a time. Each
// arrival reads and sends value again, so keep that small.
//
// Call it before any job that brings a part is enqueued, because an early part is ignored. In a job
// function, call it before the job's own effect, because it can fail.
//
// It requires o.Unique, and an o.Keep of at most five years. If a part is still missing after Keep,
// the job becomes a dead letter, and only a requeue runs it. For twice Keep, another call with this
// name is a duplicate, so the call is safe to repeat after any error. Enqueued.Job is 0.
//
// The call is also a duplicate if another job of that name is waiting or delayed, or is done and
// keeps the name. If the name is taken when the last part arrives, as by a running or dead job
// that keeps it, nothing is added, and that part's worker reports it.
//
// It returns ErrNotApplied for invalid options as EnqueueMany does, for more than MaxParts parts,
// for a repeated part, and if the stack, the name and a part together exceed 488 bytes.
//
// Get, Cancel and WorkOptions.UntilEmpty do not see a pending job: use History and Abandon. Its
// dead letter waits as a delayed item of STACK.dead, so Client.DeleteStack of that stack lets the
// job expire without a trace. An export needs its details, or the imported job also becomes a dead
// letter after it has run.
func (q *Jobs[T]) EnqueueWhen(ctx context.Context, parts []string, value T, o EnqueueOptions) (
	Enqueued, error,
) {
	push, err := q.newPush(value, o)
	if err != nil {
		return Enqueued{}, err
	}
	if o.Keep <= 0 || o.Keep > maxFanInKeep {
		return Enqueued{}, invalidOptions("EnqueueWhen requires Unique, and a Keep of at most five " +
			"years, which is how long the job waits for its parts.")
	}
	f := fanIn{Parts: len(parts), Push: &push, name: fanInName{q.stack, o.Unique}}
	if len(parts) == 0 {
		earlier, err := q.client.getFanIn(ctx, f.name)
		if err != nil || earlier.ID != "" {
			return Enqueued{Duplicate: err == nil}, err
		}
		return q.Enqueue(ctx, value, o)
	}
	parts = slices.Sorted(slices.Values(parts))
	if err := f.name.checkParts(parts); err != nil {
		return Enqueued{}, err
	}
	// The ID is a digest, so that a repeated call overwrites the markers of an interrupted one.
	f.ID = fmt.Sprintf("%x", sha256.Sum256(marshal([]any{push, parts})))[:fanInIDDigits]
	other, err := q.Get(ctx, o.Unique)
	if err != nil && !errors.Is(err, ErrNoSuchJob) {
		return Enqueued{}, err
	}
	if err == nil && other.State != JobDead && other.State != JobReserved {
		return Enqueued{Meta: other.Meta, Duplicate: true}, nil // the last arrival would add nothing
	}
	// Get misses a dead letter that is leased or delayed, or that a running job hides.
	_, err = q.client.GetJob(ctx, f.name.deadStack(), o.Unique, ReadOptions{})
	if err == nil {
		f.Alarm = renameAlarm(o.Unique)
	} else if !errors.Is(err, ErrNoSuchJob) {
		return Enqueued{}, err
	}
	return q.client.createFanIn(ctx, &f, parts)
}

// renameAlarm returns a name for the alarm of a job whose own name may be among the dead letters.
// With that name, the push of the alarm would be a duplicate.
func renameAlarm(unique string) string {
	start := unique[:min(len(unique), MaxUniqueBytes-len("#")-alarmSuffixBytes)]
	return strings.ToValidUTF8(start, "") + "#" + rand.Text()[:alarmSuffixBytes]
}

// createFanIn writes the markers, and in its last transaction the rest. Until then, the fan-in does
// not exist for any reader. Each transaction requires that the head is missing, or it could restore
// the marker of a part that has arrived.
func (c *Client) createFanIn(ctx context.Context, f *fanIn, parts []string) (Enqueued, error) {
	keep := time.Duration(f.Push.KeepMs) * time.Millisecond
	alarm := *f.Push
	alarm.jobFields = jobFields{DelayMs: f.Push.KeepMs, Unique: f.alarmName()}.
		withGroup(f.Push.Group, f.Push.GroupConcurrency)
	rest := []any{
		Fields{"do": "create", "stack": f.name.stack}, // or the dead letter could not be listed
		putStep(f.name.headKey(), marshalValue(f), 2*keep),
		putStep(f.counterKey(), []byte(strconv.Itoa(len(parts))), keep),
		alarm.stepFor(f.name.deadStack()),
	}
	chunks := slices.Collect(slices.Chunk(parts, maxSteps))
	var lastParts []string
	if last := len(chunks) - 1; len(chunks[last])+len(rest) <= maxSteps {
		lastParts = chunks[last]
		chunks = chunks[:last]
	}
	// The first transaction goes alone, so that a duplicate or a refusal costs only one.
	for count := 1; len(chunks) > 0; {
		batch := chunks[:min(len(chunks), count)]
		chunks = chunks[len(batch):]
		results := make([]Enqueued, len(batch))
		errs := make([]error, len(batch))
		began := time.Now()
		inParallel(len(batch), func(i int) { results[i], errs[i] = c.writeMarkers(ctx, f, batch[i]) })
		each := max(time.Since(began)/time.Duration(len(batch)), 1)
		count = int(max(1, min(c.timeout/markerBatchShare/each, maxMarkerWrites)))
		for i, result := range results {
			if result.Duplicate || errs[i] != nil {
				return result, errs[i]
			}
		}
	}
	return c.writeMarkers(ctx, f, lastParts, rest...)
}

// writeMarkers sends one transaction of createFanIn, with the markers of parts and further steps.
func (c *Client) writeMarkers(ctx context.Context, f *fanIn, parts []string, further ...any) (
	Enqueued, error,
) {
	keep := time.Duration(f.Push.KeepMs) * time.Millisecond
	var steps []any
	for _, part := range parts {
		steps = append(steps, putStep(f.markerKey(part), nil, 2*keep))
	}
	k := postJSON("/v1/txn", map[string][]any{
		"if":   {Fields{"key": f.name.headKey(), "exists": false}},
		"then": append(steps, further...),
	})
	var reply struct{ Succeeded bool }
	meta, err := c.write(ctx, k, WriteOptions{}, &reply)
	if err != nil {
		return Enqueued{}, explainFanInError(err)
	}
	return Enqueued{Meta: meta, Duplicate: !reply.Succeeded}, nil
}

// explainFanInError removes from the error of a transaction what EnqueueWhen's caller cannot use.
func explainFanInError(err error) error {
	cause, ok := errors.AsType[*Error](err)
	if !ok {
		return err
	}
	e := *cause
	e.Step = 0
	if e.Outcome == OutcomeUnknown {
		e.RetrySafe = true
		e.Next = "Call EnqueueWhen again: it adds the job at most once."
	}
	return &e
}

// arrival is a part for a fan-in.
type arrival struct {
	to   fanInName
	part string
}

// Arrive delivers a part to the pending job of this queue that has a unique name: see EnqueueWhen.
// Like EnqueueOnAck, it sends no request, and takes effect with the acknowledgement of job. The
// transaction that delivers the last part also enqueues the pending job.
//
// Any job may bring a part, but only one. If nothing waits for the part, as after its first
// arrival, job is acknowledged all the same, and the worker reports that to WorkOptions.OnError.
// The record of job lasts until twice the pending job's Keep has passed, even if
// WorkOptions.History is shorter, so that the pending job can read its result.
//
// Its errors, and the refusals of the cluster, are like those of EnqueueOnAck.
func (q *Jobs[T]) Arrive(job *Job, unique, part string) error {
	to := fanInName{q.stack, unique}
	return job.stage(func(c *commit) error {
		if c.arrival.part != "" {
			e := invalidOptions(fmt.Sprintf("A job can deliver only one part, and %v already delivers "+
				"%.60q.", job, c.arrival.part))
			e.Next = "Enqueue a follow-up for each further part."
			return e
		}
		c.arrival = arrival{to, part}
		return cmp.Or(checkStackName(q.stack), checkUniqueName(unique), to.checkPart(part))
	})
}

// Abandon deletes the pending job with a unique name, and frees the name. It returns false, and
// changes nothing, if no such job still waits for parts. The jobs that bring the parts are not
// affected.
func (q *Jobs[T]) Abandon(ctx context.Context, unique string) (abandoned bool, err error) {
	if err := checkUniqueName(unique); err != nil {
		return false, err
	}
	f, err := q.client.getFanIn(ctx, fanInName{q.stack, unique})
	if err != nil || f.Push == nil {
		return false, err
	}
	r, err := q.client.Txn(ctx, Txn{
		If:   []Fields{{"key": f.counterKey(), "exists": true}},
		Then: append(f.endSteps(), Fields{"do": "delete", "key": f.name.headKey()}),
	}, WriteOptions{})
	return r.Succeeded, err
}

// endSteps returns the transaction steps that delete the counter and the alarm.
func (f *fanIn) endSteps() []Fields {
	return []Fields{
		{"do": "delete", "key": f.counterKey()},
		{"do": "create", "stack": f.name.deadStack()}, // the cancel fails if the stack was deleted
		{"do": "cancel", "stack": f.name.deadStack(), "unique": f.alarmName()},
	}
}

// getFanIn returns the head of a fan-in. If there is none, the result has no Push.
func (c *Client) getFanIn(ctx context.Context, n fanInName) (fanIn, error) {
	f := fanIn{name: n}
	if len(n.headKey()) > maxNameBytes {
		return f, nil
	}
	head, err := c.Get(ctx, n.headKey(), ReadOptions{})
	if errors.Is(err, ErrNoSuchKey) {
		return f, nil
	}
	if err != nil {
		return f, err
	}
	if json.Unmarshal(head.Value, &f) != nil || len(f.ID) != fanInIDDigits {
		return f, foreignKeyError(n.headKey(), "the head of a pending job")
	}
	f.ttl = max(0, head.ExpiresIn)
	if f.ttl == 0 && f.Push != nil { // a proxy has removed the header with the TTL
		f.ttl = 2 * time.Duration(f.Push.KeepMs) * time.Millisecond
	}
	return f, nil
}

// foreignKeyError reports a key of a pipeline that another program has written.
func foreignKeyError(key, expected string) *Error {
	return &Error{
		Code: codeWrongType, Title: "Wrong type", Status: http.StatusConflict,
		Outcome: OutcomeNotApplied, RetrySafe: true,
		Detail: fmt.Sprintf("The key %q does not hold %s.", key, expected),
		Next:   "Delete the key, and let other programs use other names.",
	}
}

// marshalValue is like marshal, without the final newline.
func marshalValue(v any) []byte { return bytes.TrimSuffix(marshal(v), []byte("\n")) }
