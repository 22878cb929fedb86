// Package handlers has the Redis commands that enter the log unparsed, as Words. While the entry is
// applied, the command's handler parses the arguments, changes the data through a checked.Call, and
// replies.
//
// To add a command, write a handler, and declare it in a row of the table in rows.go; getRange is
// an example. The command's plan and its operation are derived from the row.
//
// In this package, a group is always the consumer group of a stream. A consumer's history is the
// list of its pending entries, which XREADGROUP delivers again if it is given an ID instead of ">".
package handlers
