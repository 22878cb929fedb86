package storeresp

import (
	"slices"

	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// A connection serves the data commands of package redis, and the commands that this file adds. For
// most of the added commands, planning already produces the reply, without the store. The other
// added commands have a function in the map runners.

// runners holds the functions of the commands that do not join a pipeline, but run alone after all
// earlier commands have been executed. Each function writes the reply, or returns an error. If such
// a command also has a Plan function, that is used instead inside MULTI.
var runners = map[*redis.Command]func(*conn, [][]byte) error{}

var (
	allCommands []*redis.Command
	commands    redis.Table
)

func local(name string, arity int, reply func(*plan, [][]byte)) *redis.Command {
	return &redis.Command{Name: name, Arity: arity, Plan: func(p *redis.Plan, a [][]byte) {
		reply(p.Caller.(*plan), a)
	}}
}

func alone(name string, arity int, f redis.Flags, run func(*conn, [][]byte) error) *redis.Command {
	cmd := &redis.Command{Name: name, Arity: arity, Flags: f}
	runners[cmd] = run
	return cmd
}

// init builds the command table. An initializer cannot, because some commands refer to the table.
func init() {
	watching, unwatching := alone("watch", -2, 0, watch), local("unwatch", 1, replyOK)
	watching.Keys, runners[unwatching] = redis.AllKeys, unwatch
	selecting := local("select", 2, queueSelect)
	runners[selecting] = selectDatabase
	// CLIENT SETINFO needs no login, because redis-py sends it to a sentinel too, and takes NOAUTH to
	// mean that the sentinel is dead. This costs little memory: the command stores only the library's
	// name and version, each of at most maxLabelBytes.
	labeling := local("client|setinfo", 4, clientSetInfo)
	labeling.Flags = redis.Public
	describing := local("command", -1, commandInfo)
	describing.Subcommands = []*redis.Command{
		local("command|info", -2, commandInfo),
		local("command|count", 2, commandCount),
		local("command|list", 2, commandList),
		local("command|getkeys", -4, commandGetKeys),
		local("command|docs", -2, commandDocs),
	}
	allCommands = slices.Concat(dispatch.Commands, []*redis.Command{
		alone("multi", 1, 0, multi),
		alone("exec", 1, 0, exec),
		alone("discard", 1, 0, discard),
		watching,
		unwatching,
		alone("once", -3, 0, once),

		alone("hello", -1, redis.Public|redis.NotInMulti, hello),
		alone("auth", -2, redis.Public|redis.NotInMulti, auth),
		alone("reset", 1, redis.Public, reset),
		alone("quit", -1, redis.Public, quit),
		local("ping", -1, ping),
		local("echo", 2, echo),
		selecting,
		local("readonly", 1, replyOK),
		local("readwrite", 1, replyOK),
		local("cluster", -2, noCluster),
		local("info", -1, info),
		redis.Container("client",
			local("client|id", 2, clientID),
			local("client|getname", 2, clientGetName),
			local("client|setname", 3, clientSetName),
			labeling,
			local("client|info", 2, clientInfoLine),
			local("client|list", -2, clientList),
			alone("client|kill", -3, redis.NotInMulti, clientKill)),
		redis.Container("config", local("config|get", -3, configGet), local("config|set", -4, configSet),
			adminRow("config|resetstat", 2, resetStats)),
		redis.Container("function", local("function|flush", -2, replyOK)), // no functions to flush
		describing,
		pubsubCommand(),
		slowlogCommand(),
	}, subscribeCommands(), sentinelCommands())
	commands = redis.NewTable(allCommands)
}
