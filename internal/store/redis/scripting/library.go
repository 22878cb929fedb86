package scripting

import (
	"strings"

	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/lua/library"
	"github.com/drystone-store/drystone/internal/store/lua/portable"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// globals has the global variables that every script starts with. It is read-only.
var globals = newGlobals()

// The highest level of redis.log, and the union of all flags of redis.set_repl.
const logWarning, replicateAll = 3, 3

func newGlobals() *lua.Globals {
	constant := func(results ...lua.Value) lua.Value {
		return lua.Func(func(s *lua.State) { s.Push(results...) })
	}
	fields := library.Globals()
	fields["KEYS"], fields["ARGV"] = lua.False, lua.False // each run sets KEYS and ARGV
	fields["redis"] = lua.Frozen(lua.Fields{
		"call": lua.Func(luaCall), "pcall": lua.Func(luaProtectedCall),
		"error_reply": lua.Func(luaErrorReply), "status_reply": lua.Func(luaStatusReply),
		"sha1hex": lua.Func(luaSHA1), "log": lua.Func(luaLog), "setresp": lua.Func(luaSetProtocol),
		"set_repl": lua.Func(luaSetReplication), "acl_check_cmd": lua.Func(luaCheckCommand),
		"replicate_commands": constant(lua.True), "breakpoint": constant(lua.False), "debug": constant(),

		"LOG_DEBUG": lua.Int(0), "LOG_VERBOSE": lua.Int(1), "LOG_NOTICE": lua.Int(2),
		"LOG_WARNING": lua.Int(logWarning), "REPL_NONE": lua.Int(0), "REPL_AOF": lua.Int(1),
		"REPL_SLAVE": lua.Int(2), "REPL_REPLICA": lua.Int(2), "REPL_ALL": lua.Int(replicateAll),
		"REDIS_VERSION": lua.String("7.0.0"), "REDIS_VERSION_NUM": lua.Int(7 << 16),
	}).Value()
	return lua.NewGlobals(fields)
}

func raise(s *lua.State, text string) { s.Raise(newTaggedTable(s, "err", s.String(text))) }

// callCommand executes the command in the arguments, and returns its reply.
func callCommand(s *lua.State) (reply lua.Value, failed bool) {
	c := &s.Host.(*interpreter).command
	c.execute()
	return c.writer.takeReply()
}

func luaCall(s *lua.State) {
	reply, failed := callCommand(s)
	if failed {
		s.Raise(reply)
	}
	s.Push(reply)
}

func luaProtectedCall(s *lua.State) {
	reply, _ := callCommand(s)
	s.Push(reply)
}

// luaCheckCommand implements redis.acl_check_cmd, which reports whether the caller's token allows a
// command.
func luaCheckCommand(s *lua.State) {
	c := &s.Host.(*interpreter).command
	if err := c.readArguments(); err != nil {
		raise(s, err.Error())
	}
	err := c.makePlan()
	if err == errUnknownInScript {
		raise(s, "ERR Invalid command passed to redis.acl_check_cmd()")
	}
	_, denied := err.(redis.PermissionError)
	s.Push(lua.Bool(!denied))
}

// singleStringArgument returns a Lua function's argument if that is exactly one string. Otherwise
// it pushes an error as the function's result.
func singleStringArgument(s *lua.State) (text string, ok bool) {
	if text, ok = s.Arg(1).AsString(); !ok || s.NumArgs() != 1 {
		s.Push(newTaggedTable(s, "err", lua.String("ERR wrong number or type of arguments")))
		return "", false
	}
	return text, true
}

func luaStatusReply(s *lua.State) {
	if _, ok := singleStringArgument(s); ok {
		s.Push(newTaggedTable(s, "ok", s.Arg(1)))
	}
}

// luaErrorReply implements redis.error_reply. A message of one word gets the error code ERR.
func luaErrorReply(s *lua.State) {
	if text, ok := singleStringArgument(s); ok {
		s.AllocString(len(text))
		code, message, hasCode := strings.Cut(strings.TrimPrefix(cutAtNUL(text), "-"), " ")
		if !hasCode {
			code, message = "ERR", code
		}
		s.Push(newTaggedTable(s, "err", s.String(code+" "+strings.Trim(message, "\r\n"))))
	}
}

func luaSHA1(s *lua.State) {
	if s.NumArgs() != 1 {
		raise(s, "ERR wrong number of arguments")
	}
	text, _ := s.ToString(s.Arg(1))
	s.Step(commandSteps + len(text)/hashedPerStep)
	s.Push(s.NewString(redis.DigestOf([]byte(text))))
}

// luaLog implements redis.log. It checks its arguments, but logs nothing. Otherwise every node
// would log the message, and would log it again whenever it replays the entry.
func luaLog(s *lua.State) {
	switch level, ok := integerArgument(s); {
	case s.NumArgs() < 2:
		raise(s, "ERR redis.log() requires two arguments or more.")
	case !ok:
		raise(s, "ERR First argument must be a number (log level).")
	case level < 0 || level > logWarning:
		raise(s, "ERR Invalid debug level.")
	}
}

func luaSetProtocol(s *lua.State) {
	version, _ := integerArgument(s)
	if s.NumArgs() != 1 {
		raise(s, "ERR redis.setresp() requires one argument.")
	} else if version != 2 && version != 3 {
		raise(s, "ERR RESP version must be 2 or 3.")
	}
	s.Host.(*interpreter).command.writer.resp3 = version == 3
}

// luaSetReplication implements redis.set_repl. It only checks its argument, because every write is
// replicated.
func luaSetReplication(s *lua.State) {
	if flags, _ := integerArgument(s); s.NumArgs() != 1 {
		raise(s, "ERR redis.set_repl() requires two arguments.")
	} else if flags&^replicateAll != 0 {
		raise(s, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.")
	}
}

// integerArgument returns the first argument, or 0 and false if it is not a number.
func integerArgument(s *lua.State) (int64, bool) {
	n, ok := s.ToNumber(s.Arg(1))
	return portable.Int64(n), ok
}
