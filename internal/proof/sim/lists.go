package sim

import "github.com/drystone-store/drystone/internal/core/api"

// In a quarter of the seeds, clients also send lists of commands, as Log.ProposeBatch does. Only a
// Log takes them in a real cluster. Here the store executes them, so that the model checks the
// order, the op and the reply of each command.

var (
	markList         = newMark("list executed")
	markListReplayed = newMark("list replayed") // the log has it twice
	markListRefused  = newMark("list refused")  // it was malformed, or came before its version
)

// sendsLists reports whether clients send lists. A store with a quota may refuse a command, which
// the machine of a list must not.
func (w *world) sendsLists() bool {
	return w.Options.Seed%4 == 1 && w.story == nil && w.Options.Application == nil &&
		!w.hasQuota() && !w.plan.stacksOnly
}

// drawList turns some writes into lists. A few are cut off in their last command.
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

// markLists records how a list has fared in the log.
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
