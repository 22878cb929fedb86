package redis

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
)

// scriptTable has the commands that scripts can name: all commands on data, and the scripts' own
// forms of PING, SELECT and a few others. It decides an entry's effect, so lookUp hides the
// commands that are newer than the entry's cluster version.
var scriptTable = newScriptTable()

// forbiddenCommands lists the commands that scripts may not call, because their results depend on a
// connection or a node.
const forbiddenCommands = `multi exec discard watch unwatch once hello auth reset quit readonly readwrite
	cluster info client config function command subscribe unsubscribe psubscribe punsubscribe
	sentinel role wait`

// forbiddenArities has the arities of forbiddenCommands, unless they take any arguments. Redis
// checks the arity first, and from cluster version api.RefusalsSince on, so does a script.
var forbiddenArities = map[string]int{
	"multi": 1, "exec": 1, "discard": 1, "unwatch": 1, "reset": 1, "readonly": 1, "readwrite": 1,
	"role": 1, "wait": 3, "watch": -2, "auth": -2, "cluster": -2, "client": -2, "config": -2,
	"function": -2, "slowlog": -2, "subscribe": -2, "psubscribe": -2,
}

func newScriptTable() Table {
	own := []*Command{
		data("ping", -1, 0, noKeys, planScriptPing),
		data("echo", 2, 0, noKeys, planScriptPing),
		data("select", 2, 0, noKeys, planScriptSelect),
		data("time", 1, 0, noKeys, planScriptTime),
		scriptPubSub,
		{Name: "slowlog", Arity: -1, Flags: NotInScript, since: api.RefusalsSince},
	}
	// A script cannot call EVAL or SCRIPT, so their rows need no plans.
	table := NewTable(slices.Concat(PlannedCommands, HandledCommands, evalCommands(evalPlans{}), own))
	for name := range strings.FieldsSeq(forbiddenCommands) {
		table[name] = &Command{Name: name, Arity: -1, Flags: NotInScript}
	}
	return table
}

const errUnknownInScript ReplyError = "ERR Unknown Redis command called from script"

// scriptRow is a row of scriptTable, with the memory that one interpreter keeps for it.
type scriptRow struct {
	command *Command
	cache   StepCache
}

// maxKeptRows bounds scriptCommand.rows, because a name can be in any mix of upper and lower case.
const maxKeptRows = 128

// lookUp finds the command in c.arguments, checks that a script may call it, and sets c.row.
func (c *scriptCommand) lookUp() (*Command, error) {
	a := c.arguments
	c.row = c.rows[string(a[0])]
	if c.row == nil {
		cmd := scriptTable.Named(a[0])
		if cmd == nil {
			return nil, errUnknownInScript
		} else if c.rows == nil || len(c.rows) == maxKeptRows {
			c.rows = map[string]*scriptRow{}
		}
		c.row = &scriptRow{command: cmd}
		c.rows[string(a[0])] = c.row
	}
	cmd := c.row.command
	if cmd.Subcommands != nil && len(a) > 1 {
		cmd = cmd.subcommand(a[1])
	}
	switch {
	case cmd == nil || !c.x.Rules.HasCommand(cmd.since):
		return nil, errUnknownInScript
	case !cmd.takes(len(a)), cmd.Flags&NotInScript != 0 && c.x.Rules.ChecksArityFirst &&
		!(&Command{Arity: forbiddenArities[cmd.Name]}).takes(len(a)):
		return nil, ReplyError("ERR Wrong number of args calling Redis command from script")
	case cmd.Flags&NotInScript != 0:
		return nil, ReplyError("ERR This Redis command is not allowed from script")
	}
	return cmd, nil
}

// planScriptPing plans PING and ECHO.
func planScriptPing(p *Plan, a [][]byte) {
	switch len(a) {
	case 1:
		p.Format = func(f *Formatter) { f.Status("PONG") }
	case 2:
		p.Format = func(f *Formatter) { f.Bulk(a[1]) }
	default:
		p.Fail(WrongArity(p.Name))
	}
}

// planScriptSelect plans SELECT, which lasts until the script ends.
func planScriptSelect(p *Plan, a [][]byte) {
	database, err := ParseDatabase(a[1])
	p.Fail(err)
	c := p.script.(*scriptCommand)
	c.selectsDatabase = true
	c.database = database
	p.Format = func(f *Formatter) { f.Status("OK") }
}

func planScriptTime(p *Plan, _ [][]byte) {
	p.Format = func(f *Formatter) { f.time(int64(p.script.(*scriptCommand).ctx.SteadyNow())) }
}
