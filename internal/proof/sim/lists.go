package sim

import "github.com/drystone-store/drystone/internal/core/api"

// In a quarter of the seeds, clients also send lists of commands, as Log.ProposeBatch does. In a
// real cluster only a Log accepts such lists. Here the store executes them, so that the model
// checks the order, the op and the reply of each command.

var (
	markList         = newMark("list executed")
	markListReplayed = newMark("list replayed") // the log had the same list twice
	markListRefused  = newMark("list refused")  // malformed, or the cluster version was too low
)

// sendsLists reports whether clients send lists of commands in this run. A state machine that
// executes such lists must never refuse one of their commands. A store with a quota may refuse a
// command, so runs with a quota have no lists.
func (w *world) sendsLists() bool {
	return w.Options.Seed%4 == 1 && w.story == nil && w.Options.Application == nil &&
		!w.hasQuota() && !w.plan.stacksOnly
}

// drawList turns some writes into lists of commands. It makes a few of the lists malformed, by
// cutting off their last byte.
func (c *clients) drawList(op *operation) {
	w, r := c.world, &c.random
	if !w.sendsLists() || op.redis || op.waits || r.below(6) > 0 {
		return
	}
	commands := [][]byte{op.command}
	for range r.below(5) {
		commands = append(commands, w.truth.store.Draw(op.stack, false, false).Encoded)
	}
	op.kind = api.CommandList
	op.command = api.EncodeList(commands)
	if r.below(16) == 0 {
		op.command = op.command[:len(op.command)-1]
	}
}

// markLists counts the mark for the outcome of r, if r is a list of commands.
func (t *truth) markLists(r *api.Request, result *api.Result) {
	switch {
	case r.Kind != api.CommandList:
	case result.Replayed:
		t.world.reach(markListReplayed)
	case result.Outcome == api.Applied:
		t.world.reach(markList)
	case result.Code == api.CodeBadCommand:
		t.world.reach(markListRefused)
	}
}
