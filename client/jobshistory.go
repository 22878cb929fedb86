package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// MaxResultBytes is the largest result of a job, as JSON.
const MaxResultBytes = 64 << 10

// JobPending is the state, in a History, of a job that waits for parts: see Jobs.EnqueueWhen.
const JobPending JobState = "pending"

// Run is the record of one delivery: see WorkOptions.History.
type Run struct {
	Job      uint64          `json:"job"`      // see Job.ID
	Delivery uint64          `json:"delivery"` // see Job.Deliveries
	Worker   string          `json:"worker"`   // see WorkOptions.Worker
	Began    time.Time       `json:"began"`    // in UTC, by the worker's clock
	Ended    time.Time       `json:"ended"`
	Result   json.RawMessage `json:"result,omitempty"` // from Job.SetResult, or nil
	Error    string          `json:"error,omitempty"`  // "" for a success
}

// History is the result of Jobs.History.
type History struct {
	// JobStatus is as from Jobs.Get, and its State may also be JobPending. If only records are left
	// of the job, the last run decides. The ID of a pending job is 0.
	JobStatus
	// Missing has the parts that have not arrived, sorted. They remain after the wait has ended.
	Missing []string `json:"missing,omitempty"`
	// Runs are the recorded deliveries of all jobs with the name, oldest first. Only the last success
	// is among them. A delivery has no record if its lease expired, or if it was returned uncounted.
	Runs []Run `json:"runs,omitempty"`
}

// SetResult stores v as JSON with the job's acknowledgement, for Jobs.Result and Jobs.History. It
// sends no request, and replaces the result of an earlier call. At the quota, the worker drops the
// result of a job without follow-ups or a part, and reports that to WorkOptions.OnError.
//
// It returns ErrNotApplied if v cannot be encoded or exceeds MaxResultBytes, if the job has no
// unique name, or if the worker has no WorkOptions.History. The error comes from GiveUp, so a job
// function that returns it is not retried.
func (j *Job) SetResult(v any) error {
	encoded, err := new(jobEncoder[any]).encode(v)
	return j.stage(func(c *commit) error {
		switch {
		case j.staged.isUnrecorded:
			return invalidOptions("A result requires WorkOptions.History, and a job with a unique name.")
		case len(encoded) > MaxResultBytes:
			e := invalidOptions(fmt.Sprintf("The result has %d bytes; the limit is %d.", len(encoded),
				MaxResultBytes))
			e.Next = "Store the data elsewhere, and set a reference as the result."
			return e
		case notUTF8(string(encoded)):
			return invalidOptions("The result is not valid UTF-8.")
		}
		c.result = encoded
		return err
	})
}

// Result decodes into v the result of the last success of the job with a unique name. It returns
// ErrNoSuchKey if no success is recorded, and leaves v unchanged if the job has set no result. It
// does not wait for the job.
func (q *Jobs[T]) Result(ctx context.Context, unique string, v any) error {
	if err := checkUniqueName(unique); err != nil {
		return err
	}
	run, err := q.client.getRun(ctx, runsPrefix(q.stack, unique)+doneSuffix)
	if e, ok := errors.AsType[*Error](err); ok && e.Is(ErrNoSuchKey) {
		e.Detail = fmt.Sprintf("Stack %q has no record of a successful job %q.", q.stack, unique)
		e.Next = "Check that the job has finished, and that its worker's History has not passed."
	}
	if err != nil || run.Result == nil {
		return err
	}
	if err := json.Unmarshal(run.Result, v); err != nil {
		return unfitResult(call{}, err)
	}
	return nil
}

func (c *Client) getRun(ctx context.Context, key string) (Run, error) {
	var run Run
	stored, err := c.Get(ctx, key, ReadOptions{})
	if err == nil && json.Unmarshal(stored.Value, &run) != nil {
		return Run{}, foreignKeyError(key, "the record of a run")
	}
	return run, err
}

// History returns the state of the job with a unique name, its missing parts and its recorded runs,
// or ErrNoSuchJob. It makes several reads, so the job may advance between them. A token with the
// role read is enough.
func (q *Jobs[T]) History(ctx context.Context, unique string) (History, error) {
	if err := checkUniqueName(unique); err != nil {
		return History{}, err
	}
	// Read in the order in which a job advances, so that it cannot slip between two reads.
	f, err := q.client.getFanIn(ctx, fanInName{q.stack, unique})
	if err != nil {
		return History{}, err
	}
	var h History
	var waitBegan uint64
	if f.Push != nil {
		if h, waitBegan, err = q.client.describeWait(ctx, &f); err != nil {
			return History{}, err
		}
	}
	var notFound error
	if h.State != JobPending {
		status, err := q.Get(ctx, unique)
		if errors.Is(err, ErrNoSuchJob) {
			notFound = err
		} else if err != nil {
			return History{}, err
		} else if h.State != JobDead || status.State != JobDead { // an older letter may have the name
			h.JobStatus = status
		}
	}
	if h.Runs, err = q.client.listRuns(ctx, runsPrefix(q.stack, unique)); err != nil {
		return History{}, err
	}
	// IDs and revisions rise together. So a run of a job that is newer than the wait is that of its
	// requeued dead letter, and any other belongs to an earlier job of the name.
	hasRun := len(h.Runs) > 0 && h.Runs[len(h.Runs)-1].Job > waitBegan
	switch {
	case h.State != "":
	case hasRun:
		h.JobStatus = h.Runs[len(h.Runs)-1].status()
	case len(h.Missing) > 0:
		h.State = JobRemoved
	default:
		return History{}, notFound
	}
	return h, nil
}

// status returns the status of a job whose last trace is this run.
func (r *Run) status() JobStatus {
	s := JobStatus{Job: r.Job, State: JobDone, Deliveries: r.Delivery, Error: r.Error}
	if r.Error != "" {
		s.State = JobRemoved
	}
	return s
}

// describeWait returns the missing parts of a fan-in whose job was not enqueued when its head was
// read, and the revision at which they were written. The state is pending, dead, or else "".
func (c *Client) describeWait(ctx context.Context, f *fanIn) (h History, began uint64, err error) {
	_, err = c.Get(ctx, f.counterKey(), ReadOptions{})
	hasExpired := errors.Is(err, ErrNoSuchKey)
	if err != nil && !hasExpired {
		return h, 0, err
	}
	markers, err := c.listAllKeys(ctx, f.markerKey(""))
	if err != nil || len(markers) == 0 { // the last part may have arrived since
		return h, 0, err
	}
	began = markers[0].revisionNumber()
	for _, marker := range markers {
		h.Missing = append(h.Missing, strings.TrimPrefix(marker.Key, f.markerKey("")))
	}
	if !hasExpired {
		h.State = JobPending
		return h, began, nil
	}
	alarm, err := c.GetJob(ctx, f.name.deadStack(), f.alarmName(), ReadOptions{})
	if errors.Is(err, ErrNoSuchJob) {
		return h, began, nil
	}
	h.Job = alarm.Job
	h.State = JobDead
	return h, began, err
}

// listRuns returns the records whose keys have a prefix, in the order in which they were written.
func (c *Client) listRuns(ctx context.Context, prefix string) ([]Run, error) {
	if len(prefix) >= maxNameBytes {
		return nil, nil
	}
	keys, err := c.listAllKeys(ctx, prefix)
	if err != nil {
		return nil, err
	}
	keys = slices.DeleteFunc(keys, func(k Key) bool { // the records of a longer name with an @
		suffix := strings.TrimPrefix(k.Key, prefix)
		_, notNumber := strconv.ParseUint(suffix, 10, 64)
		return suffix != doneSuffix && notNumber != nil
	})
	slices.SortFunc(keys, func(a, b Key) int {
		return cmp.Compare(a.revisionNumber(), b.revisionNumber())
	})
	found := make([]Run, len(keys))
	errs := make([]error, len(keys))
	inParallel(len(keys), func(i int) { found[i], errs[i] = c.getRun(ctx, keys[i].Key) })
	var runs []Run
	for i, err := range errs {
		if err == nil {
			runs = append(runs, found[i])
		} else if !errors.Is(err, ErrNoSuchKey) { // a record may have expired since it was listed
			return nil, err
		}
	}
	return runs, nil
}

func (k Key) revisionNumber() uint64 {
	number, _ := strconv.ParseUint(strings.TrimPrefix(k.Revision, "r"), 10, 64)
	return number
}

// listAllKeys returns all keys with a prefix, sorted by name.
func (c *Client) listAllKeys(ctx context.Context, prefix string) ([]Key, error) {
	var all []Key
	o := ListOptions{Prefix: prefix, Limit: 1000}
	for {
		page, err := c.ListKeys(ctx, o)
		all = append(all, page.Keys...)
		if err != nil || page.Next == "" {
			return all, err
		}
		o.After = page.Next
	}
}
