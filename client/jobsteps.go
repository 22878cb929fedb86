package client

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unicode/utf8"
)

// MaxEnqueuesOnAck is how many follow-ups one job can enqueue with its acknowledgement.
const MaxEnqueuesOnAck = 100

// EnqueueOnAck adds a follow-up: a job that is enqueued in the transaction that acknowledges job,
// which is the running job of any queue in the same cluster. So the follow-up is enqueued exactly
// once, however often job runs, and not at all if job fails or has lost its lease. EnqueueOnAck
// sends no request. o.WriteOptions must be zero.
//
// If the cluster is at its quota, the worker keeps the lease of job, and waits for space. If the
// cluster refuses the follow-up for another reason, such as the token's prefix, job becomes a dead
// letter with that reason, because a retry would repeat its effect.
//
// EnqueueOnAck returns ErrNotApplied for an invalid value or option, for more than
// MaxEnqueuesOnAck follow-ups, and if job has ended or has acknowledged itself. The error comes
// from GiveUp, so a job function that returns it is not retried. The exception is a job that is
// Job.Ordered, and has no limit of deliveries.
func (q *Jobs[T]) EnqueueOnAck(job *Job, value T, o EnqueueOptions) error {
	push, err := q.newPush(value, o)
	if err != nil {
		return giveUpUnlessOrdered(err)
	}
	return job.stage(func(c *commit) error {
		if len(c.pushes) == MaxEnqueuesOnAck {
			e := invalidOptions(fmt.Sprintf("A job can enqueue at most %d jobs with its ack.",
				MaxEnqueuesOnAck))
			e.Next = "For more jobs, call EnqueueMany with Unique and Keep."
			return e
		}
		c.pushes = append(c.pushes, push.stepFor(q.stack))
		return nil
	})
}

// commit is what a worker writes in the transaction of a job's ack or nack.
type commit struct {
	pushes  []pushStep
	arrival arrival         // zero for none
	result  json.RawMessage // nil for none

	// The worker sets these fields after the job's function has returned.
	job    *Job
	record *record // nil for none
}

// hasSuccessors reports whether other jobs depend on c, so that its job must not end without it.
func (c *commit) hasSuccessors() bool {
	return c != nil && (len(c.pushes) > 0 || c.arrival.part != "")
}

// clone returns a copy of c, which may be nil, to which pushes can be appended.
func (c *commit) clone() commit {
	if c == nil {
		return commit{}
	}
	cloned := *c
	cloned.pushes = slices.Clip(c.pushes)
	return cloned
}

// staging collects the commit of a job while its function runs. Every job has one, so it is small:
// its commits are nil until something is staged, and are replaced instead of changed.
type staging struct {
	isUnrecorded bool        // the job has no unique name, or the worker keeps no history
	isAcked      atomic.Bool // the job has acknowledged itself
	// A transaction with its successors had an unknown outcome, so an ack may be the worker's own.
	mayBeCommitted atomic.Bool

	mu       sync.Mutex
	commit   *commit
	isSealed bool // the job's function has returned

	// These fields are for Options.Wrap, which may run the job's function any number of times.
	beforeRuns *commit // what the wrapper had staged before the first run
	hasRun     bool
	isRunOpen  bool // a run has begun, and has not succeeded
}

// stage edits the commit of a running job. It wraps any error in giveUpUnlessOrdered.
func (j *Job) stage(edit func(*commit) error) error {
	if j == nil {
		return giveUpUnlessOrdered(
			invalidOptions("The job is nil; pass the job that the worker is running."))
	}
	s := &j.staged
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.isSealed {
		return giveUpUnlessOrdered(
			invalidOptions(fmt.Sprintf("The function of %v has already returned.", j)))
	}
	edited := s.commit.clone()
	if err := edit(&edited); err != nil {
		return giveUpUnlessOrdered(err)
	}
	if s.isAcked.Load() && edited.hasSuccessors() {
		return giveUpUnlessOrdered(ownAckError(j))
	}
	s.commit = &edited
	return nil
}

// seal ends the staging, and returns the commit.
func (s *staging) seal() commit {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.isSealed = true
	if s.isRunOpen {
		return s.beforeRuns.clone()
	}
	return s.commit.clone()
}

// jobPush is the JSON of a transaction step that pushes one job, without its verb and its stack.
type jobPush struct {
	Value    string `json:"value"`
	Encoding string `json:"encoding,omitempty"`
	jobFields
}

// pushStep is the JSON of a transaction step that pushes one job.
type pushStep struct {
	Do           string `json:"do"`
	Stack        string `json:"stack"`
	NameEncoding string `json:"name_encoding,omitempty"`
	jobPush
}

// newPush checks and encodes a job that a transaction will push.
func (q *Jobs[T]) newPush(value T, o EnqueueOptions) (jobPush, error) {
	if err := cmp.Or(checkStackName(q.stack), o.checkForBulk()); err != nil {
		return jobPush{}, err
	}
	encoded, err := q.Encode(value)
	push := jobPush{Value: string(encoded), jobFields: o.fields()}
	if !utf8.Valid(encoded) { // a json.RawMessage may have any bytes
		push.Value = base64.StdEncoding.EncodeToString(encoded)
		push.Encoding = "base64"
	}
	return push, err
}

func checkStackName(stack string) error {
	if stack != "" && len(stack) <= maxNameBytes {
		return nil
	}
	return invalidOptions(fmt.Sprintf("The stack's name %.60q is invalid: it must have 1 to %d bytes.",
		stack, maxNameBytes))
}

func (p jobPush) stepFor(stack string) pushStep {
	names, encoding := encodeStacks([]string{stack})
	return pushStep{Do: "push", Stack: names[0], NameEncoding: encoding, jobPush: p}
}

// putStep returns a transaction step that sets a key with a TTL, which is rounded up.
func putStep(key string, value []byte, ttl time.Duration) Fields {
	ttl = time.Duration(max(1, milliseconds(ttl))) * time.Millisecond
	return Fields{"do": "put", "key": key, "value": value, "ttl": ttl}
}
