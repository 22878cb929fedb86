package redis

import (
	"fmt"
	"math"
	"strings"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// ReplyError is the reply to a command with a wrong argument. In a transaction it takes the place
// of that command's result. The texts are those of Redis, because clients compare them.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// ErrSyntax is the reply to an unknown or misplaced option.
const ErrSyntax ReplyError = "ERR syntax error"

const (
	errNotAnInteger ReplyError = "ERR value is not an integer or out of range"

	ErrWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value"
	ErrNoSuchKey = "ERR no such key"
)

// StoreErrors maps a reply code to its error message, for the codes that are errors in every
// command. The other entries are empty.
var StoreErrors = [math.MaxUint8 + 1]string{
	execution.WrongType:  ErrWrongType,
	execution.TooLarge:   "ERR string exceeds maximum allowed size (max-value-bytes)",
	execution.BadRequest: fmt.Sprintf("ERR a key must have 1 to %d bytes", keyspace.MaxNameBytes),
	execution.NotANumber: string(errNotAnInteger),
	execution.Overflow:   "ERR increment or decrement would overflow",
	execution.HasLeases: "ERR the list has reserved items, and cannot be renamed until their " +
		"leases end",

	execution.TooManyValues: fmt.Sprintf("ERR one push over HTTP may have at most %d values",
		native.MaxValues),
	execution.ResultsTooLarge: "ERR the reply is too large, so the command had no effect; read " +
		"large values outside a transaction that writes",
	execution.TooCostly: "ERR the command would copy or compare too much in one request, and had no " +
		"effect; split it, or its transaction",
	execution.TooManyMembers: fmt.Sprintf("ERR one request may touch at most %d members, or "+
		"change half as many of sorted sets, so the command had no effect; split it, or its transaction",
		MaxMembers),
}

// WrongArity returns the error for a wrong number of arguments.
func WrongArity(name string) error {
	return fmt.Errorf("ERR wrong number of arguments for '%s' command", name)
}

// maxExcerptBytes bounds the part of a request that an error quotes.
const maxExcerptBytes = 128

// Excerpt returns the part of an argument that an error quotes.
func Excerpt(argument []byte) string {
	return string(argument[:min(len(argument), maxExcerptBytes)])
}

// Lowered returns the first maxExcerptBytes of an argument in lower case. Callers compare the
// result with keywords, and no keyword or pattern of keywords is that long.
func Lowered(argument []byte) string { return strings.ToLower(Excerpt(argument)) }

func unknownCommand(name []byte, arguments [][]byte) error {
	quoted := ""
	for _, argument := range arguments {
		if room := maxExcerptBytes - len(quoted); room > 0 {
			quoted += "'" + string(argument[:min(len(argument), room)]) + "' "
		}
	}
	return fmt.Errorf("ERR unknown command '%s', with args beginning with: %s", Excerpt(name), quoted)
}

// ErrInterpreter is the reply to a script during which the interpreter has panicked.
const ErrInterpreter ReplyError = "ERR the script met a bug in drystone, and was undone; please " +
	"report it with the script"

// ErrLongScript is the reply to a script whose text is too long to be stored.
var ErrLongScript = ReplyError(fmt.Sprintf("ERR a script may have at most %d bytes, and %d words "+
	"and punctuation marks; pass data in ARGV",
	keyspace.MaxScriptBytes, keyspace.MaxScriptBytes/keyspace.ScriptTokenBytes))
