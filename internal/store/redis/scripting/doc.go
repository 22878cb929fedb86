// Package scripting runs Lua scripts: it has EVAL, SCRIPT, and the redis library that scripts call.
//
// Every node runs each script while it applies the entry. So the result, the steps and the memory
// of a script must be the same on all nodes, and changing them needs a cluster version.
//
// An Eval finds or compiles its script (eval.go), and the interpreter runs it (interpreter.go).
// Each redis.call looks its command up (table.go), plans it, and executes the plan's operations
// (command.go). The command's format then writes the reply as Lua values (luawriter.go). Finally,
// the script's result is encoded as RESP (values.go).
//
// A step of a plan is one operation. The steps that a script is charged, with lua.State.Step, are
// unrelated: they are the unit of work that the setting max_script_steps limits.
package scripting
