// Package redis has the Redis operations on data, and the types in which all Redis commands are
// declared. It uses no connection, gateway or clock, so it can run while an entry is applied.
//
// A Command turns its arguments into a Plan. A plan has steps, which are operations, and a Format,
// which writes their replies to a ReplyWriter. A connection sends the steps through the log, and
// formats the replies as RESP afterwards. A script executes the steps at once, within its entry,
// and formats the replies as Lua values.
//
// The commands are in the packages below this one. Each imports only packages earlier in this list:
//
//   - planned has the older commands, whose plans use the operations of this package.
//   - checked gives a handler its access to the data.
//   - handlers has the newer commands, each of which is a table row and a function.
//   - scripting runs Lua scripts, which call the commands of planned and handlers.
//   - dispatch joins all their tables, and executes transactions and pipelines.
package redis
