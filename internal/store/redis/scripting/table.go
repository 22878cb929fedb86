package scripting

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/planned"
)

// scriptTable has the commands that scripts can name: all commands on data, and the scripts' own
// forms of PING, SELECT and a few others. The table affects the result of applying an entry, so
// lookUp hides the commands that are newer than the entry's cluster version.
var scriptTable = newScriptTable()

// forbiddenCommands lists the commands that scripts may not call, because their results depend on a
// connection or a node.
const forbiddenCommands = `multi exec discard watch unwatch once hello auth reset quit readonly readwrite
	cluster info client config function command subscribe unsubscribe psubscribe punsubscribe
	sentinel role wait`

// forbiddenArities has the arities of forbiddenCommands, except for the commands that take any
// number of arguments. Redis checks the arity first, and from cluster version api.RefusalsSince on,
// so does a script.
var forbiddenArities = map[string]int{
	"multi": 1, "exec": 1, "discard": 1, "unwatch": 1, "reset": 1, "readonly": 1, "readwrite": 1,
	"role": 1, "wait": 3, "watch": -2, "auth": -2, "cluster": -2, "client": -2, "config": -2,
	"function": -2, "slowlog": -2, "subscribe": -2, "psubscribe": -2,
}

func newScriptTable() redis.Table {
	own := []*redis.Command{
		redis.Row("ping", -1, 0, redis.NoKeys, planScriptPing),
		redis.Row("echo", 2, 0, redis.NoKeys, planScriptPing),
		redis.Row("select", 2, 0, redis.NoKeys, planScriptSelect),
		redis.Row("time", 1, 0, redis.NoKeys, planScriptTime),
		scriptPubSub,
		{Name: "slowlog", Arity: -1, Flags: redis.NotInScript, Since: api.RefusalsSince},
	}
	// A script cannot call EVAL or SCRIPT, so their rows need no plans.
	table := redis.NewTable(slices.Concat(planned.Commands, handlers.Commands,
		evalCommands(evalPlans{}), own))
	for name := range strings.FieldsSeq(forbiddenCommands) {
		table[name] = &redis.Command{Name: name, Arity: -1, Flags: redis.NotInScript}
	}
	return table
}

const errUnknownInScript redis.ReplyError = "ERR Unknown Redis command called from script"

// lookUp finds the command in c.arguments, checks that a script may call it, and sets c.row.
func (c *scriptCommand) lookUp() (*redis.Command, error) {
	a := c.arguments
	c.row = c.rows.find(a[0])
	if c.row == nil {
		return nil, errUnknownInScript
	}
	cmd := &c.row.command
	if cmd.Subcommands != nil && len(a) > 1 {
		cmd = cmd.Subcommand(a[1])
	}
	switch {
	case cmd == nil || !c.x.Rules.HasCommand(cmd.Since):
		return nil, errUnknownInScript
	case !cmd.Takes(len(a)), cmd.Flags&redis.NotInScript != 0 && c.x.Rules.ChecksArityFirst &&
		!(&redis.Command{Arity: forbiddenArities[cmd.Name]}).Takes(len(a)):
		return nil, redis.ReplyError("ERR Wrong number of args calling Redis command from script")
	case cmd.Flags&redis.NotInScript != 0:
		return nil, redis.ReplyError("ERR This Redis command is not allowed from script")
	}
	return cmd, nil
}

// planScriptPing plans PING and ECHO.
func planScriptPing(p *redis.Plan, a [][]byte) {
	switch len(a) {
	case 1:
		p.Format = func(f *redis.Formatter) { f.Status("PONG") }
	case 2:
		p.Format = func(f *redis.Formatter) { f.Bulk(a[1]) }
	default:
		p.Fail(redis.WrongArity(p.Name))
	}
}

// planScriptSelect plans SELECT, which lasts until the script ends.
func planScriptSelect(p *redis.Plan, a [][]byte) {
	database, err := redis.ParseDatabase(a[1])
	p.Fail(err)
	c := p.Script.(*scriptCommand)
	c.selectsDatabase = true
	c.database = database
	p.Format = func(f *redis.Formatter) { f.Status("OK") }
}

func planScriptTime(p *redis.Plan, _ [][]byte) {
	p.Format = func(f *redis.Formatter) { f.Time(int64(p.Script.(*scriptCommand).ctx.SteadyNow())) }
}

// scriptPubSub is PUBSUB for a script, which sees no subscribers. Connections have a separate
// implementation.
var scriptPubSub = redis.Container("pubsub",
	redis.Row("pubsub|channels", -2, 0, redis.NoKeys, func(p *redis.Plan, _ [][]byte) {
		p.Format = func(f *redis.Formatter) { f.Array(0) }
	}),
	redis.Row("pubsub|numpat", 2, 0, redis.NoKeys, func(p *redis.Plan, _ [][]byte) {
		p.Format = func(f *redis.Formatter) { f.Integer(0) }
	}),
	redis.Row("pubsub|numsub", -2, 0, redis.NoKeys, func(p *redis.Plan, a [][]byte) {
		channels := redis.NamesOf(a[2:])
		p.Format = func(f *redis.Formatter) {
			f.Array(2 * len(channels))
			for _, channel := range channels {
				f.String(channel)
				f.Integer(0)
			}
		}
	}))
