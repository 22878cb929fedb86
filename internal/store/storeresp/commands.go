package storeresp

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/resp"
	"github.com/drystone-store/drystone/internal/store"
)

// command is a row of the table of commands. It has plan or run, or subcommands. If it has both
// functions, plan is used in a transaction.
type command struct {
	name  string // in lower case; that of a subcommand is "parent|name"
	arity int    // the number of arguments with the name; if negative, the minimum
	flags flags
	keys  keyPositions

	plan planFunc
	// run executes a command alone, after all before it. It writes the reply, or returns an error.
	run         func(*conn, [][]byte) error
	subcommands []*command
}

type planFunc = func(*plan, [][]byte)

type flags uint8

const (
	reads flags = 1 << iota
	writes
	blocking
	public     // it needs no token
	notInMulti // it is refused in a transaction
)

// keyPositions says which arguments are keys: from first to last, which counts from the end if it
// is negative.
type keyPositions struct{ first, last, step int64 }

var (
	noKeys     = keyPositions{}
	oneKey     = keyPositions{1, 1, 1}
	twoKeys    = keyPositions{1, 2, 1}
	allKeys    = keyPositions{1, -1, 1}
	allButLast = keyPositions{1, -2, 1}
	keyPairs   = keyPositions{1, -1, 2}
)

func data(name string, arity int, f flags, keys keyPositions, plan planFunc) *command {
	return &command{name: name, arity: arity, flags: f, keys: keys, plan: plan}
}

func local(name string, arity int, plan planFunc) *command {
	return &command{name: name, arity: arity, plan: plan}
}

func alone(name string, arity int, f flags, run func(*conn, [][]byte) error) *command {
	return &command{name: name, arity: arity, flags: f, run: run}
}

func container(name string, subcommands ...*command) *command {
	return &command{name: name, arity: -2, subcommands: subcommands}
}

var (
	commandTable   []*command
	commandsByName = map[string]*command{}
)

// The table is made here because some commands refer to it.
func init() {
	commandTable = []*command{
		data("get", 2, reads, oneKey, get),
		data("mget", -2, reads, allKeys, mget),
		data("strlen", 2, reads, oneKey, strlen),
		data("set", -3, writes, oneKey, set),
		data("setnx", 3, writes, oneKey, setnx),
		data("setex", 4, writes, oneKey, setex(inSeconds)),
		data("psetex", 4, writes, oneKey, setex(inMilliseconds)),
		data("getset", 3, writes, oneKey, getset),
		data("getdel", 2, writes, oneKey, getdel),
		data("getex", -2, writes, oneKey, getex),
		data("mset", -3, writes, keyPairs, mset(false, formatOK)),
		data("msetnx", -3, writes, keyPairs, mset(true, formatDone)),
		data("append", 3, writes, oneKey, appendTo),
		data("incr", 2, writes, oneKey, incr(1)),
		data("incrby", 3, writes, oneKey, incr(1)),
		data("decr", 2, writes, oneKey, incr(-1)),
		data("decrby", 3, writes, oneKey, incr(-1)),
		data("incrbyfloat", 3, writes, oneKey, incrbyfloat),
		data("decide", -2, writes, oneKey, decide),

		data("lpush", -3, writes, oneKey, push(store.Top, false)),
		data("rpush", -3, writes, oneKey, push(store.Bottom, false)),
		data("lpushx", -3, writes, oneKey, push(store.Top, true)),
		data("rpushx", -3, writes, oneKey, push(store.Bottom, true)),
		data("lpop", -2, writes, oneKey, pop(store.Top)),
		data("rpop", -2, writes, oneKey, pop(store.Bottom)),
		data("lmpop", -4, writes, noKeys, lmpop),
		data("lmove", 5, writes, twoKeys, lmove),
		data("rpoplpush", 3, writes, twoKeys, rpoplpush),
		data("blpop", -3, writes|blocking, allButLast, blockingPop(store.Top)),
		data("brpop", -3, writes|blocking, allButLast, blockingPop(store.Bottom)),
		data("blmpop", -5, writes|blocking, noKeys, blmpop),
		data("blmove", 6, writes|blocking, twoKeys, lmove),
		data("brpoplpush", 4, writes|blocking, twoKeys, rpoplpush),
		data("llen", 2, reads, oneKey, llen),
		data("lindex", 3, reads, oneKey, lindex),
		data("lrange", 4, reads, oneKey, lrange),
		data("lpos", -3, reads, oneKey, lpos),
		data("lset", 4, writes, oneKey, lset),
		data("linsert", 5, writes, oneKey, linsert),
		data("ltrim", 4, writes, oneKey, ltrim),
		data("lrem", 4, writes, oneKey, lrem),

		data("del", -2, writes, allKeys, del),
		data("unlink", -2, writes, allKeys, del),
		data("exists", -2, reads, allKeys, exists),
		data("touch", -2, reads, allKeys, exists),
		data("type", 2, reads, oneKey, describe(writeType)),
		data("rename", 3, writes, twoKeys, rename(false)),
		data("renamenx", 3, writes, twoKeys, rename(true)),
		data("expire", -3, writes, oneKey, expire(inSeconds)),
		data("pexpire", -3, writes, oneKey, expire(inMilliseconds)),
		data("expireat", -3, writes, oneKey, expire(atSecond)),
		data("pexpireat", -3, writes, oneKey, expire(atMillisecond)),
		data("persist", 2, writes, oneKey, persist),
		data("ttl", 2, reads, oneKey, describe(writeDeadline(inSeconds))),
		data("pttl", 2, reads, oneKey, describe(writeDeadline(inMilliseconds))),
		data("expiretime", 2, reads, oneKey, describe(writeDeadline(atSecond))),
		data("pexpiretime", 2, reads, oneKey, describe(writeDeadline(atMillisecond))),
		data("keys", 2, reads, noKeys, keys),
		data("scan", -2, reads, noKeys, scan),
		data("dbsize", 1, reads, noKeys, dbsize),
		data("flushdb", -1, writes, noKeys, flush),
		data("flushall", -1, writes, noKeys, flush),
		data("time", 1, reads, noKeys, clock),

		container("memory", data("memory|usage", -3, reads, keyPositions{2, 2, 1}, memoryUsage)),

		alone("multi", 1, 0, multi),
		alone("exec", 1, 0, exec),
		alone("discard", 1, 0, discard),
		{name: "watch", arity: -2, keys: allKeys, run: watch},
		{name: "unwatch", arity: 1, run: unwatch, plan: replyOK},
		alone("once", -3, 0, once),

		alone("hello", -1, public|notInMulti, hello),
		alone("auth", -2, public|notInMulti, auth),
		alone("reset", 1, public, reset),
		alone("quit", -1, public, quit),
		local("ping", -1, ping),
		local("echo", 2, echo),
		local("select", 2, selectDatabase),
		local("readonly", 1, replyOK),
		local("readwrite", 1, replyOK),
		local("cluster", -2, noCluster),
		local("info", -1, info),
		container("client",
			local("client|id", 2, clientID),
			local("client|getname", 2, clientGetName),
			local("client|setname", 3, clientSetName),
			local("client|setinfo", 4, clientSetInfo),
			local("client|info", 2, clientInfoLine),
			local("client|list", -2, clientList)),
		container("config", local("config|get", -3, configGet), local("config|set", -4, configSet)),
		container("function", local("function|flush", -2, replyOK)), // there are none
		{name: "command", arity: -1, plan: commandInfo, subcommands: []*command{
			local("command|info", -2, commandInfo),
			local("command|count", 2, commandCount),
			local("command|list", 2, commandList),
			local("command|docs", -2, commandDocs),
		}},
	}
	for _, cmd := range commandTable {
		commandsByName[cmd.name] = cmd
	}
}

// maxNameBytes is more than the length of any command's name.
const maxNameBytes = 16

func commandNamed(name []byte) *command {
	var lowered [maxNameBytes]byte
	if len(name) > len(lowered) {
		return nil
	}
	for i, b := range name {
		lowered[i] = lower(b)
	}
	return commandsByName[string(lowered[:len(name)])]
}

// lookUp returns the command or subcommand that arguments begin with, if their number is right.
func lookUp(a [][]byte) (*command, error) {
	cmd := commandNamed(a[0])
	if cmd == nil {
		return nil, unknownCommand(a[0], a[1:])
	}
	if len(a) > 1 && cmd.subcommands != nil {
		if cmd = cmd.subcommand(a[1]); cmd == nil {
			return nil, unknownCommand([]byte(excerpt(a[0])+" "+excerpt(a[1])), a[2:])
		}
	}
	if len(a) < -cmd.arity || cmd.arity > 0 && len(a) != cmd.arity {
		return nil, wrongArity(cmd.name)
	}
	return cmd, nil
}

func (c *command) subcommand(name []byte) *command {
	for _, sub := range c.subcommands {
		if is(name, sub.name[len(c.name)+1:]) {
			return sub
		}
	}
	return nil
}

func wrongArity(name string) error {
	return fmt.Errorf("ERR wrong number of arguments for '%s' command", name)
}

// maxExcerptBytes bounds the part of a request that an error quotes.
const maxExcerptBytes = 128

func excerpt(argument []byte) string {
	return string(argument[:min(len(argument), maxExcerptBytes)])
}

// lowered returns a word in lower case. It cuts a text that is too long to be a word or a pattern.
func lowered(argument []byte) string { return strings.ToLower(excerpt(argument)) }

func unknownCommand(name []byte, arguments [][]byte) error {
	quoted := ""
	for _, argument := range arguments {
		if room := maxExcerptBytes - len(quoted); room > 0 {
			quoted += "'" + string(argument[:min(len(argument), room)]) + "' "
		}
	}
	return fmt.Errorf("ERR unknown command '%s', with args beginning with: %s", excerpt(name), quoted)
}

// write writes the command's entry in the reply to COMMAND.
func (c *command) write(w *resp.Writer) {
	var names []string
	for i, name := range []string{"readonly", "write", "blocking", "no_auth", "no_multi"} {
		if c.flags&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	w.Array(10)
	w.String(c.name)
	w.Integer(int64(c.arity))
	w.Set(len(names))
	for _, name := range names {
		w.Status(name)
	}
	for _, n := range []int64{c.keys.first, c.keys.last, c.keys.step} {
		w.Integer(n)
	}
	w.Set(0) // ACL categories
	w.Set(0) // tips
	w.Set(0) // key specifications
	w.Array(len(c.subcommands))
	for _, sub := range c.subcommands {
		sub.write(w)
	}
}
