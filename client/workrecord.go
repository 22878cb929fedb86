package client

import (
	"bytes"
	"cmp"
	"strconv"
	"time"
)

// The history of a job is a key with a Run in JSON for each recorded delivery
// (docs/reference/semantics.md#pipelines):
//
//	STACK.runs/NAME@done   the last success
//	STACK.runs/NAME@LEASE  a failure; after maxRecordedFailures deliveries, LEASE is 0

const (
	doneSuffix = "done"
	// maxRecordedFailures bounds the keys of a job that is retried for ever. Its later failures
	// replace each other.
	maxRecordedFailures = DefaultMaxDeliveries
	// maxHistoryStackBytes leaves space for every unique name and lease in the key of a record.
	maxHistoryStackBytes = maxNameBytes - len(".runs/@") - MaxUniqueBytes - maxLeaseDigits
	maxLeaseDigits       = 20
	// minRecordBytes is the size from which the store regards a value as long. At the quota, long
	// values may use only half of the small reserve, so records cannot crowd out locks.
	minRecordBytes = 129
)

func isTooLongForHistory(stack string) bool { return len(stack) > maxHistoryStackBytes }

func runsPrefix(stack, unique string) string { return stack + ".runs/" + unique + "@" }

// record is the record of a delivery that a worker is about to write.
type record struct {
	worker       string
	began, ended time.Time
	ttl          time.Duration
}

// recordStep returns the transaction step that writes the record of r. It lasts for at least
// minTTL.
func (r jobResult) recordStep(minTTL time.Duration) Fields {
	record := r.commit.record
	run := Run{
		Job: r.job, Delivery: r.deliveries, Worker: record.worker, Result: r.commit.result,
		Began: record.began.UTC(), Ended: record.ended.UTC(),
	}
	suffix := doneSuffix
	if r.outcome == jobFailed {
		run.Error = cmp.Or(r.cause, "the job failed without a message")
		suffix = "0"
		if r.deliveries <= maxRecordedFailures {
			suffix = strconv.FormatUint(r.lease, 10)
		}
	}
	value := marshalValue(run)
	value = append(value, bytes.Repeat([]byte(" "), max(0, minRecordBytes-len(value)))...)
	return putStep(runsPrefix(r.stack, r.unique)+suffix, value, max(record.ttl, minTTL))
}
