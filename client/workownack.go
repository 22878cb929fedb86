package client

import (
	"context"
	"fmt"
	"slices"
)

// A job may acknowledge itself, to commit the ack together with writes of its own. The client
// notices that by the job's context. The worker then sends no ack, which the cluster would refuse
// along with the rest of its batch. If the ack takes another way, such as another process, the
// worker learns of it from that refusal.

// runningJobKey is the key of the running *Job in its context. Another client may belong to
// another cluster, whose leases have the same numbers.
type runningJobKey struct{ client *Client }

// runningJob returns the job to whose function a worker of this client has passed ctx, or nil.
func (c *Client) runningJob(ctx context.Context) *Job {
	j, _ := ctx.Value(runningJobKey{c}).(*Job)
	return j
}

// isAckedBy reports whether one of the steps of a transaction acknowledges j, which may be nil.
func (j *Job) isAckedBy(steps []Fields) bool {
	return j != nil && slices.ContainsFunc(steps, func(step Fields) bool {
		return step["do"] == "ack" && step["stack"] == j.Stack &&
			fmt.Sprint(step["lease"]) == fmt.Sprint(j.Lease)
	})
}

// checkOwnAck refuses the job's own ack if that would lose its follow-ups or its part.
func (j *Job) checkOwnAck() error {
	j.staged.mu.Lock()
	defer j.staged.mu.Unlock()
	if j.staged.commit.hasSuccessors() {
		return giveUpUnlessOrdered(ownAckError(j))
	}
	return nil
}

func ownAckError(j *Job) *Error {
	e := invalidOptions(fmt.Sprintf("EnqueueOnAck and Arrive need the worker's ack, so %v cannot "+
		"also acknowledge itself.", j))
	e.Next = "Leave the ack to the worker, or push the next jobs in the job's own transaction."
	return e
}

// reportLostSuccessors reports that the job of r was acknowledged without r's commit.
func (w *worker) reportLostSuccessors(r jobResult) {
	w.reportResult(r, fmt.Errorf("%v was already acknowledged, so the worker has not written its "+
		"follow-ups or its part; if the job acknowledges itself, they are lost: leave the ack to the "+
		"worker", r))
}
