// Package redis has the commands of Redis on data: from arguments to effect to reply. It knows no
// connection, gateway or clock, so it can also run while an entry is applied.
//
// A Command turns its arguments into a Plan: steps, which are encoded Operations, and a Format,
// which writes their replies as RESP. A connection sends the steps through the log, many at a time
// in an Exec, and formats the replies afterwards. A script does all three at once, within an entry:
// see eval.go, and the files that begin with "script".
//
// A new command is a row and a handler, which parses, changes the data and replies while the entry
// is applied: see call.go, and getRange for an example. Its plan and its operation follow from the
// row (words.go). The older commands keep their own operations, because logs hold them.
//
// Each type has a file of operations and a file of commands. families.go lists them.
package redis
