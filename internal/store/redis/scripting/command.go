package scripting

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/rules"
)

// scriptCommand executes the commands of a script one after another, with the same plans and
// formats as a connection. It implements redis.Caller. No command blocks, and time does not
// advance.
type scriptCommand struct {
	*interpreter

	rows rowCache

	arguments     [][]byte   // the current command's name and arguments
	argumentBytes []byte     // the memory that arguments point into
	row           *scriptRow // the current command's row; nil if it is unknown
	plan          redis.Plan
	steps         []*redis.ScriptStep // the operations that the plan has added
	writes        bool                // at least one step is a write

	replies   stepReplies
	formatter redis.Formatter // reads from replies, and writes to writer
	writer    luaWriter

	selectsDatabase bool // the command is SELECT, which has no steps
	database        int  // the argument of SELECT
}

// maxKeptArguments bounds the buffers that a script's next command reuses. A buffer with more
// arguments or replies than this is freed.
const maxKeptArguments = 256

// execute plans and executes the command in the arguments of redis.call, and formats its reply into
// c.writer.
func (c *scriptCommand) execute() {
	err := c.readArguments()
	if err == nil {
		err = c.makePlan()
	}
	if err == nil && c.writes && c.readOnly {
		err = redis.ErrReadOnly
	}
	if err != nil {
		if c.undoesRequest && redis.LimitOfError(err) != "" {
			c.state.Abort(err)
		}
		c.writer.Error(err.Error())
		return
	}
	if c.writes {
		c.beforeWrite()
		c.state.Alloc(len(c.argumentBytes))
	}
	if c.selectsDatabase {
		c.x.Select(c.database)
	}
	c.executeSteps()
	c.plan.Format(&c.formatter)
}

// executeSteps executes the steps of the plan, and leaves their replies in c.replies.
func (c *scriptCommand) executeSteps() {
	// MGET has one step for each key, and these steps share one limit on the reply's size. replyBytes
	// is the size of the reply so far, as RESP would encode it.
	replyBytes := 0
	if c.plan.ValuePerStep {
		replyBytes = resp.HeaderBytes(len(c.steps))
	}
	for _, step := range c.steps {
		reply := c.replies.add()
		c.executeStep(step, replyBytes, reply)
		if c.plan.ValuePerStep {
			replyBytes += encodedValueBytes(reply, c.writer.resp3)
		}
	}
}

// readArguments begins a new command. It copies the Lua arguments of redis.call into c.arguments.
func (c *scriptCommand) readArguments() error {
	c.release()
	s := c.state
	values := s.Args()
	s.Step(commandSteps + argumentSteps*len(values))
	if len(values) == 0 {
		return redis.ReplyError("ERR Please specify at least one argument for this redis lib call")
	}
	size := 0
	for _, v := range values {
		text, _ := v.AsString()
		size += len(text)
	}
	s.Step(size / redis.CostPerStep)
	if size > execution.MaxKeptBytes {
		s.Alloc(size)
	}
	memory := slices.Grow(c.argumentBytes, size+redis.MaxNumberBytes*len(values))
	arguments := slices.Grow(c.arguments, len(values))[:len(values)]
	c.argumentBytes = memory
	c.arguments = arguments
	free := memory[:cap(memory)]
	for i := range values {
		var length int
		if text, ok := values[i].AsString(); ok {
			length = copy(free[:len(text)], text)
		} else if n, ok := values[i].AsNumber(); ok {
			length = len(appendDouble(s, free[:0], n))
		} else {
			return redis.ReplyError("ERR Lua redis lib command arguments must be strings or integers")
		}
		arguments[i] = free[:length:length]
		free = free[length:]
	}
	c.argumentBytes = c.argumentBytes[:cap(c.argumentBytes)-len(free)]
	return nil
}

// makePlan looks the command up, and lets its row add the steps and choose the format.
func (c *scriptCommand) makePlan() error {
	cmd, err := c.lookUp()
	if err != nil {
		return err
	}
	if !cmd.HasHandler { // a command with a handler is charged for parsing later, when it runs
		cmd.ChargeParsing(c.arguments, c.state.Step)
	}
	p := &c.plan
	p.Caller = c
	p.Script = c
	p.Name = cmd.Name
	p.Strings = &c.x.Strings
	cmd.Plan(p, c.arguments)
	return p.Err
}

// release drops the last command, and frees its memory if that is large.
func (c *scriptCommand) release() {
	if c.row != nil {
		c.row.cache.Release()
	}
	if len(c.steps) == 1 { // the usual case, in which an assignment is faster than clear
		c.steps[0] = nil
	} else {
		clear(c.steps)
	}
	if cap(c.argumentBytes) > execution.MaxKeptBytes || len(c.arguments) > maxKeptArguments {
		c.arguments = nil
		c.argumentBytes = nil
		c.steps = nil
	}
	c.arguments = c.arguments[:0]
	c.argumentBytes = c.argumentBytes[:0]
	c.steps = c.steps[:0]
	c.row = nil
	c.writes = false
	c.selectsDatabase = false
	c.plan = redis.Plan{}
	c.replies.reset()
	c.writer.reset()
}

func (c *scriptCommand) AddStep(o *execution.Operation, argument any) error {
	return c.AddScriptStep(new(redis.NewScriptStep(o, o.Argument(argument))))
}

func (c *scriptCommand) FirstStepCache() *redis.StepCache {
	if len(c.steps) > 0 {
		return nil
	}
	return &c.row.cache
}

func (c *scriptCommand) AbortsAtLimits() bool { return c.undoesRequest }

// AddScriptStep adds a step if the cluster version and the token's role and prefix allow it.
func (c *scriptCommand) AddScriptStep(step *redis.ScriptStep) error {
	o := step.Operation
	if !c.x.Rules.HasScriptOperation(o.MinVersion) { // the option used needs a newer cluster version
		return redis.ErrSyntax
	}
	if needs := step.Role; !c.access.Role.Includes(needs) {
		return redis.Forbidden("The command needs the role %s, and the token has the role %s.", needs,
			c.access.Role)
	}
	if prefix := c.access.Prefix; prefix != "" {
		operation.NarrowLists(step.Argument, prefix)
		for _, name := range operation.Names(step.Argument) {
			if err := redis.CheckPrefix(name, prefix); err != nil {
				return err
			}
		}
	}
	// Charge for the memory of a long plan. MGET, for example, holds a step and a savedReply for each
	// key.
	if len(c.steps) >= rules.FreeOperations {
		c.state.Alloc(c.x.Rules.OperationBytes)
	}
	c.steps = append(c.steps, step)
	c.writes = c.writes || !o.Read
	return nil
}

// executeStep executes one operation, stores its result in reply, and charges the script for the
// work. replyBytes is how much of the command's reply limit its earlier operations have used.
func (c *scriptCommand) executeStep(step *redis.ScriptStep, replyBytes int, reply *Reply) {
	x := c.x
	s := c.state
	x.ReleaseDicts()
	s.Step(step.Price)
	if c.undoesRequest {
		s.Step(step.Surcharge)
	}
	replyLimit, limitedBySteps := c.limitOperation(step, replyBytes)
	journalBefore := x.JournalBytes()
	var sizeBefore uint64
	if !step.Operation.Read {
		sizeBefore = x.Bytes()
	}

	step.Operation.DoInto(x, c.ctx, step.Argument, reply)

	if largest := x.LargestElement(); largest > 0 {
		replyLimit += max(largest+execution.Headroom-c.maxReplyBytes, 0)
		c.raiseLimitsFor(largest)
	}
	workSteps, copiedBytes := x.UsedInScript()
	returnedBytes := replyLimit - x.Room()
	s.Step(x.Cost/step.CostPerStep + workSteps + returnedBytes/redis.CostPerStep)
	if reply.Code != execution.OK {
		c.abortAtLimit(reply, limitedBySteps)
	}
	if !step.Operation.Read {
		growth := int(max(x.Bytes(), sizeBefore) - sizeBefore)
		s.Step(min(growth, maxGrowthSteps))
		c.countWritten(max(growth, copiedBytes, len(c.argumentBytes), x.JournalBytes()-journalBefore))
	}
	reply.Kind = execution.KindOf(step.Operation)
}

// limitOperation sets the limits of the script's next operation. It returns the size limit of the
// operation's reply, and whether that limit was lowered because the script has few steps left.
//
// The limits lie just above the script's remaining budget. Some operations, such as a pop of many
// items, stop early at a limit instead of failing. Such an operation has then also exceeded the
// script's budget, so the script ends and never sees the partial result.
func (c *scriptCommand) limitOperation(
	step *redis.ScriptStep, replyBytes int,
) (replyLimit int, limitedBySteps bool) {
	stepsLeft := int(c.limits.Steps - c.state.Used().Steps)
	bytesLeft := c.maxReplyBytes - replyBytes
	replyLimit = min(bytesLeft, stepsLeft*redis.CostPerStep+redis.RoomForOneValue(c.ctx))
	limitedBySteps = replyLimit < bytesLeft
	maxCost := stepsLeft * step.CostPerStep
	if c.undoesRequest {
		c.x.BeginInScript(stepsLeft, maxCost, int(c.limits.Bytes), replyLimit)
	} else {
		c.x.BeginInScript(stepsLeft, min(maxCost, redis.MaxWriteCost), 0, replyLimit)
	}
	if c.requestBudget.MayStretch() && !c.x.Scripts.Trial && !limitedBySteps {
		c.x.AllowStretch(c.maxReplyBytes)
	}
	return replyLimit, limitedBySteps
}

// abortAtLimit ends the script if an operation's reply reports that it has reached a limit.
// limitedBySteps, from limitOperation, is set if the script's remaining steps had lowered the size
// limit of that reply.
func (c *scriptCommand) abortAtLimit(reply *Reply, limitedBySteps bool) {
	s := c.state
	isLarge := reply.Code == execution.ResultsTooLarge
	switch {
	case c.undoesRequest && isLarge && limitedBySteps:
		s.Abort(lua.ErrSteps)
	case c.undoesRequest && redis.LimitOf(reply) != "":
		s.Abort(redis.RefusalOf(reply, c.ctx.Settings, c.x.OutOfMemory))
	case isLarge:
		s.Abort(errLargeReply)
	case reply.Code.ExceedsLimits():
		s.Abort(lua.ErrSteps)
	}
}

func (c *scriptCommand) Access() redis.Access { return c.access }

func (*scriptCommand) CheckValue(int) error { return nil } // the operation checks the size

func (*scriptCommand) CheckHashValue(int) error { return nil }

func (c *scriptCommand) UnixMs() int64 { return int64(c.ctx.Now) }

// NameOfCursor returns "", so that the store resolves the SCAN cursor. A script must not depend on
// the cursors that one node has cached.
func (*scriptCommand) NameOfCursor(uint64) string { return "" }

// Seed returns a random seed that is the same on every replica, and differs for each command.
func (c *scriptCommand) Seed() uint64 { return c.state.Seed + uint64(c.state.Used().Steps) }
