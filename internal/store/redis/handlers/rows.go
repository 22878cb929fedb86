package handlers

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// dataRows has the commands with a handler, apart from those in groupRows.
var dataRows = []*row{
	handled(api.HandlersSince, "getrange", 4, redis.Reads, redis.OneKey, getRange),
	handled(api.HandlersSince, "substr", 4, redis.Reads, redis.OneKey, getRange),
	handled(api.HandlersSince, "setrange", 4, redis.Writes, redis.OneKey, setRange).withValue(2),

	handled(api.HandlersSince, "hrandfield", -2, redis.Reads, redis.OneKey,
		randomMembers(keyspace.Hash, "withvalues")),

	handled(api.HandlersSince, "sintercard", -3, redis.Reads, redis.NoKeys, sInterCard).
		withKeys(redis.CountedKeys(0)),

	handled(api.HandlersSince, "getbit", 3, redis.Reads, redis.OneKey, getBit),
	handled(api.HandlersSince, "setbit", 4, redis.Writes, redis.OneKey, setBit),
	handled(api.HandlersSince, "bitcount", -2, redis.Reads, redis.OneKey, bitCount),
	handled(api.HandlersSince, "bitpos", -3, redis.Reads, redis.OneKey, bitPos),
	handled(api.HandlersSince, "bitop", -4, redis.Writes,
		redis.KeyPositions{First: 2, Last: -1, Step: 1}, bitOp).
		notIdempotentIf(redis.OverwritesSource(2, 3)),

	handled(api.HandlersSince, "zrangestore", -5, redis.Writes, redis.TwoKeys, zRangeStore).
		notIdempotentIf(redis.OverwritesSource(1, 2)),
	handled(api.HandlersSince, "zdiffstore", -4, redis.Writes, redis.OneKey, zDiffStore).
		withKeys(redis.CountedKeys(1)).notIdempotentIf(redis.OverwritesSource(1, 4)),
	handled(api.HandlersSince, "zunion", -3, redis.Reads, redis.NoKeys, zCombine(false)).
		withKeys(redis.CountedKeys(0)),
	handled(api.HandlersSince, "zinter", -3, redis.Reads, redis.NoKeys, zCombine(true)).
		withKeys(redis.CountedKeys(0)),
	handled(api.HandlersSince, "zdiff", -3, redis.Reads, redis.NoKeys, zDiff).
		withKeys(redis.CountedKeys(0)),
	handled(api.HandlersSince, "zintercard", -3, redis.Reads, redis.NoKeys, zInterCard).
		withKeys(redis.CountedKeys(0)),
	handled(api.HandlersSince, "zrandmember", -2, redis.Reads, redis.OneKey,
		randomMembers(keyspace.SortedSet, "withscores")),

	handled(api.HandlersSince, "copy", -3, redis.Writes, redis.TwoKeys, copyObject),
	handled(api.HandlersSince, "randomkey", 1, redis.Reads, redis.NoKeys, randomKey),
	handled(api.HandlersSince, "object|encoding", 3, redis.Reads,
		redis.KeyPositions{First: 2, Last: 2, Step: 1}, objectEncoding),
	handled(api.HandlersSince, "object|refcount", 3, redis.Reads,
		redis.KeyPositions{First: 2, Last: 2, Step: 1}, objectRefCount),
}

var (
	allRows    = slices.Concat(dataRows, groupRows)
	rowsByName = indexRows(allRows)
	// rowOperations has the operation of each row, by the row's name.
	rowOperations = declareRows(allRows)
)

// Commands has all commands with a handler. The command tables of connections and of scripts
// include them.
var Commands = commandsOf(allRows)

// row declares a command or a subcommand with a handler. The command's plan and its operation are
// derived from the row.
type row struct {
	redis.Command // Plan is nil here; commandsOf sets it in a copy of the Command
	handler       checked.Handler

	storesValue bool // the handler stores the argument at valueIndex
	valueIndex  int
	isPolled    bool // a connection tries the command as a read first
	// waitMs returns how long a polled command blocks. It is nil if the command never blocks.
	waitMs func(*redis.Plan, [][]byte) int64
}

// handled returns the row of a command with the handler h. version is the first cluster version
// that has the command.
func handled(
	version uint64, name string, arity int, f redis.Flags, keys redis.KeyPositions, h checked.Handler,
) *row {
	cmd := redis.Command{
		Name: name, Arity: arity, Flags: f, Keys: keys, Since: version, HasHandler: true,
	}
	return &row{Command: cmd, handler: h}
}

// withKeys sets a function that finds further keys in the arguments, beyond those at the row's
// fixed KeyPositions.
func (r *row) withKeys(find redis.KeyFinder) *row {
	r.Command.WithKeys(find)
	return r
}

// notIdempotentIf is redis.Command.NotIdempotentIf for a row.
func (r *row) notIdempotentIf(check redis.ArgumentCheck) *row {
	r.Command.NotIdempotentIf(check)
	return r
}

// withValue makes a connection check the size of an argument that the handler stores, so that a
// value that is too large never enters the log.
func (r *row) withValue(index int) *row {
	r.storesValue = true
	r.valueIndex = index
	return r
}

// polled makes connections try the command as a read (Poll) before they send it as a write. waitMs
// is nil if the command never blocks.
func (r *row) polled(waitMs func(*redis.Plan, [][]byte) int64) *row {
	r.isPolled = true
	r.waitMs = waitMs
	return r
}

func (r *row) isRead() bool { return r.Flags&redis.Writes == 0 }

func indexRows(rows []*row) map[string]*row {
	byName := map[string]*row{}
	for _, r := range rows {
		byName[r.Name] = r
	}
	return byName
}

func declareRows(rows []*row) map[string]*execution.Operation {
	operations := map[string]*execution.Operation{}
	for _, r := range rows {
		operations[r.Name] = r.declare()
	}
	return operations
}

// declare returns the row's operation: a copy of the shared operation for Words or ReadWords, with
// the row's name, version and flags.
func (r *row) declare() *execution.Operation {
	o := *wordsOperation
	if r.isRead() {
		o = *readWordsOperation
	}
	o.Name = r.Name
	o.MinVersion = max(r.Since, api.HandlersSince)
	o.Frees = r.Flags&redis.Frees != 0
	o.Judged = true
	return redis.DeclareGuard(&o)
}

// commandsOf converts rows to commands with plans, and puts subcommands under their parent. The
// subcommands of one parent must be adjacent in rows.
func commandsOf(rows []*row) (commands []*redis.Command) {
	var container *redis.Command
	for _, r := range rows {
		cmd := r.Command
		cmd.Plan = planner{row: r, operation: rowOperations[r.Name]}.plan
		parent, _, isSubcommand := strings.Cut(r.Name, "|")
		switch {
		case !isSubcommand:
			commands = append(commands, &cmd)
		case container != nil && container.Name == parent:
			container.Subcommands = append(container.Subcommands, &cmd)
		default:
			container = redis.Container(parent, &cmd)
			commands = append(commands, container)
		}
	}
	return commands
}

// planner plans the command of one row.
type planner struct {
	*row
	operation *execution.Operation
}

func (r planner) plan(p *redis.Plan, a [][]byte) {
	words := Words{Prefix: p.Caller.Access().Prefix, Command: r.Name, Arguments: a[r.NameWords():]}
	if r.storesValue {
		p.StoredValue(words.Arguments[r.valueIndex])
	}
	var waitMs int64
	if r.waitMs != nil {
		waitMs = r.waitMs(p, a)
	}
	if p.Err != nil {
		return
	}
	switch {
	case r.isRead():
		p.StepOf(r.operation, ReadWords{words}, formatEmitted)
	case !r.isPolled, !p.MayBlock, p.Once && waitMs == 0:
		p.StepOf(r.operation, words, formatEmitted)
	case p.Once:
		newPoller(r.operation, words, waitMs).planWait(p)
	default:
		newPoller(r.operation, words, waitMs).planPoll(p)
	}
}
