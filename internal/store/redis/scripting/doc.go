// Package scripting runs Lua scripts: it has EVAL, SCRIPT, and the redis library that scripts call.
//
// Every node runs each script while it applies the entry. So the result, the steps and the memory
// of a script must be the same on all nodes, and changing them needs a cluster version.
//
// # The path of a script
//
// A BullMQ worker sends EVALSHA to the Redis port.
//
//  1. The connection's goroutine looks the command up in the command table
//     (internal/protocol/storeresp/handle.go: handle). The table's row has a function that turns
//     the arguments into a plan: the operations to execute, and a format that writes the reply.
//  2. This plan has one operation (evalcommands.go: planEval): an Eval with the digest and the
//     arguments. It also has the token's role and prefix, because applying an entry never reads a
//     node's tokens.
//  3. The commands that have arrived together usually become one call
//     (internal/protocol/storeresp/execute.go: flushPipeline), which goes through the gateway and
//     the log like any write. EVALSHA_RO, and any script of a read-only token, is a read and skips
//     the log.
//  4. On every node, the store finds the script by its digest (eval.go: evaluate), and runs it
//     (interpreter.go: run). Our own Lua interpreter counts steps and bytes, and takes time and
//     randomness from the entry.
//  5. Each redis.call (library.go: luaCall) looks its command up in the table for scripts. That
//     table has the same data commands as a connection's, but hides those that are newer than the
//     entry's cluster version. The script plans the command, checks role and prefix, and executes
//     the operations at once (command.go: execute).
//  6. The command's format writes the reply straight into Lua values (luawriter.go). For a
//     connection, the same format writes RESP.
//  7. The script's result is stored in RESP3 (values.go), and the connection converts it to its
//     client's version (evalcommands.go: formatScriptReply).
//
// # Limits
//
// A script that raises an error keeps its writes, as in Redis. A script that reaches a limit is
// undone, and so is its MULTI (internal/store/redis/dispatch/exec.go: exec).
// internal/store/redis/refusal.go lists the limits.
//
// The first attempt is a trial with few steps, which the gateway marks by setting a reply limit
// (internal/gateway/execute.go: newAttempt). If the steps run out, the store rolls the script back.
// A node submits one long request at a time, so the gateway waits for that client's long-request
// turn, and then submits the script with the full limits (internal/gateway/escalation.go: escalate,
// docs/adr/0029-scripts.md). A pipeline ends before such a script, and the connection sends the
// remaining commands again. A script is also resubmitted if earlier requests have used up the steps
// of its log entry.
//
// A step of a plan is one operation. The steps that a script is charged, with lua.State.Step, are
// unrelated: they are the unit of work that the setting max_script_steps limits.
package scripting
