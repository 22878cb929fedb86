// Package handlers has the Redis commands that enter the log unparsed, as Words. While the entry is
// applied, the command's handler parses the arguments, changes the data through a checked.Call, and
// replies.
//
// A new command is a row in rows.go and a handler; getRange is an example. Its plan and its
// operation follow from the row.
package handlers
