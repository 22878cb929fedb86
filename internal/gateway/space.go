package gateway

import (
	"context"
	"fmt"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
)

// Three things make a write fail with no_space: data at the quota (max_data_bytes), a full heap and
// a full disk. The node checks heap and disk, and the gateway checks the quota. The exception is a
// write with operation.Description.Judged, which enters the log even at the quota. The store then
// decides whether to refuse it, by its effect on the data.
//
// The retry of an applied write must get its stored result, even if there is no space. Such
// duplicates are normally detected when the log is applied, so for a write that is refused before
// the log, the gateway reads the deduplication table itself. If that read fails, the write gets the
// read's error rather than no_space, which clients take as final.

// checkQuota returns the error for a write that adds data while the node is at its quota (see
// refusedAtQuota). It returns nil if the write may proceed after all, because it is a duplicate or
// the data is no longer at the quota.
func (c *Call) checkQuota(ctx context.Context) *Error {
	// The lookup is a linearizable read, so it also brings this node up to date. That may end the
	// refusal, because a write that the node had not applied yet may have freed space.
	a := c.lookUpDuplicate(ctx)
	defer a.Release()
	switch _, found := duplicateResult(a); {
	case found, a.Code() == api.CodeLargeReply, !c.refusedAtQuota():
		return nil
	case a.Code() != "":
		return c.readError(a.Code(), a.Read.Options)
	}
	return c.quotaError()
}

func (c *Call) refusedAtQuota() bool {
	g, op := c.gateway, c.Operation
	return g.config.AtQuota != nil && !op.Read && g.config.AtQuota() && !op.Judged &&
		op.Adds(c.Encoded)
}

// recoverDuplicate handles a write that was refused with no_space before it reached the log. If the
// write is the retry of an applied write, recoverDuplicate replaces the refusal with the stored
// result. If the lookup fails, the write gets the lookup's error code.
func (c *Call) recoverDuplicate(ctx context.Context, write *node.Attempt) {
	if write.Result.Code != api.CodeNoSpace || refusedInLog(&write.Result) || !c.hasIdentity() {
		return
	}
	a := c.lookUpDuplicate(ctx)
	defer a.Release()
	c.escalate(ctx, a)
	if result, found := duplicateResult(a); found {
		write.Result = result
	} else if a.Code() != "" {
		write.Result.Code = a.Code()
	}
}

func refusedInLog(r *api.Result) bool { return r.Index != 0 }

// lookUpDuplicate runs a linearizable api.DuplicateQuery for the call's write. The query may take
// half of the call's remaining time, which leaves the other half for the write. The caller must
// release the finished attempt.
func (c *Call) lookUpDuplicate(ctx context.Context) *node.Attempt {
	query := statemachine.EncodeDuplicateQuery(c.unguarded(), c.Operation.IgnoredBits)
	options := api.ReadOptions{Kind: api.DuplicateQuery, MaxReply: api.SmallReply}
	a := node.NewRead(query, options, milliseconds(time.Until(c.deadline)/2))
	c.submit(ctx, a)
	return a
}

// duplicateResult returns the result that an api.DuplicateQuery has found.
func duplicateResult(a *node.Attempt) (result api.Result, found bool) {
	fate, err := api.DecodeFate(a.Read.Result.Reply)
	return fate.Result, a.Code() == "" && err == nil && fate.State != api.FateAbsent
}

// quotaError returns the error for a write that was refused because of the quota.
func (c *Call) quotaError() *Error {
	s, _ := c.gateway.LocalStatus()
	return memoryError(fmt.Sprintf("The data has reached the setting max_data_bytes (%s), so writes "+
		"that add data are refused.", words.Size(s.Settings.MaxDataBytes))).
		Advise("Remove data: writes resume automatically below the limit. If every node has enough " +
			"memory (docs/operate/sizing.md), `drystone settings set max-data-bytes SIZE` raises the " +
			"limit.")
}

// noSpaceError returns the error for a write that a node refused because of its disk or its heap.
func noSpaceError(s api.Status) *Error {
	own := fmt.Sprintf("Node %d: %s", s.NodeID, words.WithPeriod(s.Reason))
	disks := fmt.Sprintf("There is not enough disk space for a request of this size on node %d, or "+
		"on so many voters that no majority can store it.", s.NodeID)
	keepsLog := s.HasWarning(warning.SnapshotFailing)
	const fixEncoder = "Fix the state with a small write, or fix the program's encoder: the warning " +
		"snapshot_failing has the cause. Writes resume after the next snapshot."
	switch {
	case s.Health == api.HealthMemoryFull && keepsLog:
		return memoryError(own).Advise(fixEncoder)
	case s.Health == api.HealthMemoryFull:
		return memoryError(own).Advise("Remove data, or give the nodes that `drystone status` names " +
			"more memory. Writes resume automatically. If only one node is full, the others still " +
			"accept writes.")
	case s.HasWarning(warning.FilesMissing):
		e := NewError(api.CodeNoSpace, own)
		e.Title = "Files missing"
		return e.Advise("Back up before any restart, and then follow the warning in `drystone status`. " +
			"If only one node has lost files, the others still accept writes.")
	case s.Health == api.HealthDiskFull:
		return diskError(own)
	case keepsLog:
		return NewError(api.CodeNoSpace, "Too many voters are short of memory or disk space, and they "+
			"may be unable to compact their logs: the program cannot write a snapshot of its state.").
			Advise(fixEncoder)
	case s.Settings.MaxDataBytes == 0: // without a quota, a full heap causes no refusals
		return diskError(disks)
	}
	return NewError(api.CodeNoSpace, disks+" Or the live heap takes most of their memory, which "+
		"counts as reaching max_data_bytes.")
}

func memoryError(detail string) *Error {
	e := NewError(api.CodeNoSpace, detail)
	e.Title = "Memory full"
	return e
}

func diskError(detail string) *Error {
	e := NewError(api.CodeNoSpace, detail)
	e.Title = "Disk full"
	return e.Advise("Free up space on the disk that `drystone status` names, or pop and delete data, " +
		"which frees space at the next snapshot. Writes resume automatically within about a second. " +
		"If only one node is full, the others still accept writes.")
}
