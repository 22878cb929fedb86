package redis

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
)

// Command declares one Redis command, as a row of a Table. It has either a Plan or Subcommands,
// unless the connection executes the command itself.
type Command struct {
	Name  string // in lower case; a subcommand is named "parent|name"
	Arity int    // the number of arguments, counting the name; -n means at least n
	Flags Flags
	Keys  KeyPositions

	Plan        PlanFunc
	Subcommands []*Command

	// Since is the first cluster version in which scripts can call the command. Before it, they treat
	// the command as unknown. It is 0 for the commands that scripts have always had.
	Since uint64
	// HasHandler is set if a checked.Handler implements the command. A handler parses the arguments
	// when the command is executed, not when it is planned.
	HasHandler    bool
	findKeys      KeyFinder     // may be nil
	notIdempotent ArgumentCheck // may be nil; see idempotence.go
}

// KeyFinder returns the keys that KeyPositions cannot describe. It receives the arguments after the
// command's name. Their number has been checked, but their content has not.
type KeyFinder func(a [][]byte) [][]byte

// WithKeys sets the function that finds the command's keys beyond those in c.Keys. It returns c.
func (c *Command) WithKeys(find KeyFinder) *Command {
	c.findKeys = find
	return c
}

// CountedKeys returns a KeyFinder for arguments of the form "numkeys key [key ...]". index is the
// position of numkeys among the arguments after the command's name.
func CountedKeys(index int) KeyFinder {
	return func(a [][]byte) [][]byte {
		count, ok := ParseInteger(a[index])
		if a = a[index+1:]; !ok || count < 0 || count > int64(len(a)) {
			return nil
		}
		return a[:count]
	}
}

// FromVersion sets c.Since, which hides the command from scripts before that cluster version. It
// returns c.
func (c *Command) FromVersion(version uint64) *Command {
	c.Since = version
	return c
}

// PlanFunc turns the arguments of a command, starting with its name, into a plan. It must not
// retain the arguments.
type PlanFunc = func(*Plan, [][]byte)

// Flags describe a command.
type Flags uint8

// The flags, in the order in which COMMAND names them.
const (
	Reads Flags = 1 << iota
	Writes
	Blocking
	Public     // the command needs no token
	NotInMulti // the command is refused in a transaction
	NotInScript
	Frees // the command's handler adds no data, so it is accepted with a full disk or heap
)

var flagNames = []string{"readonly", "write", "blocking", "no_auth", "no_multi", "noscript"}

// AllKeys is the KeyPositions of a command whose arguments are all keys.
var AllKeys = KeyPositions{1, -1, 1}

// KeyPositions describes which arguments are keys: every Step-th one from First to Last. The
// command's name has position 0, and a negative Last counts from the end.
type KeyPositions struct{ First, Last, Step int64 }

var (
	NoKeys     = KeyPositions{}
	OneKey     = KeyPositions{1, 1, 1}
	TwoKeys    = KeyPositions{1, 2, 1}
	AllButLast = KeyPositions{1, -2, 1}
	KeyPairs   = KeyPositions{1, -1, 2}
)

// Row returns the declaration of a command that has a plan.
func Row(name string, arity int, f Flags, keys KeyPositions, plan PlanFunc) *Command {
	return &Command{Name: name, Arity: arity, Flags: f, Keys: keys, Plan: plan}
}

// Container returns a command that has only subcommands. Its field Since is copied from the first
// subcommand.
func Container(name string, subcommands ...*Command) *Command {
	return &Command{Name: name, Arity: -2, Subcommands: subcommands, Since: subcommands[0].Since}
}

// Table finds commands by their names.
type Table map[string]*Command

// NewTable returns a table that holds the commands.
func NewTable(commands []*Command) Table {
	t := Table{}
	for _, cmd := range commands {
		t[cmd.Name] = cmd
	}
	return t
}

// maxNameBytes is more than the length of any command's name.
const maxNameBytes = 16

// Named returns the command with the given name, ignoring case, or nil.
func (t Table) Named(name []byte) *Command {
	var lowered [maxNameBytes]byte
	if len(name) > len(lowered) {
		return nil
	}
	for i, b := range name {
		lowered[i] = lowerASCII(b)
	}
	return t[string(lowered[:len(name)])]
}

// LookUp returns the command or subcommand that the arguments a begin with. It returns an error if
// the command is unknown or the number of arguments is wrong.
func (t Table) LookUp(a [][]byte) (*Command, error) {
	cmd := t.Named(a[0])
	if cmd == nil {
		return nil, unknownCommand(a[0], a[1:])
	}
	if len(a) > 1 && cmd.Subcommands != nil {
		if cmd = cmd.Subcommand(a[1]); cmd == nil {
			return nil, unknownCommand([]byte(Excerpt(a[0])+" "+Excerpt(a[1])), a[2:])
		}
	}
	if !cmd.Takes(len(a)) {
		return nil, WrongArity(cmd.Name)
	}
	return cmd, nil
}

// KeysOf returns the keys in a, which holds a command's name and arguments, for COMMAND GETKEYS.
func (t Table) KeysOf(a [][]byte) ([]string, error) {
	cmd := t.Named(a[0])
	if cmd != nil && cmd.Subcommands != nil && len(a) > 1 {
		cmd = cmd.Subcommand(a[1])
	}
	switch {
	case cmd == nil:
		return nil, ReplyError("ERR Invalid command specified")
	case cmd.Keys == NoKeys && cmd.findKeys == nil:
		return nil, ReplyError("ERR The command has no key arguments")
	case !cmd.Takes(len(a)):
		return nil, ReplyError("ERR Invalid number of arguments specified for command")
	}
	a = a[cmd.NameWords():]
	if cmd.findKeys != nil && len(cmd.findKeys(a)) == 0 && !strings.HasPrefix(cmd.Name, "eval") {
		return nil, ReplyError("ERR Invalid arguments specified for command")
	}
	return cmd.KeysIn(a), nil
}

// Takes reports whether the command accepts count arguments, counting its name.
func (c *Command) Takes(count int) bool {
	return count == c.Arity || c.Arity <= 0 && count >= -c.Arity
}

// NameWords returns how many words name the command: 2 for a subcommand.
func (c *Command) NameWords() int { return 1 + strings.Count(c.Name, "|") }

// KeysIn returns the keys among the arguments after the command's name.
func (c *Command) KeysIn(arguments [][]byte) (keys []string) {
	skipped := int64(c.NameWords())
	k, end := c.Keys, skipped+int64(len(arguments))
	if k.Last < 0 {
		k.Last += end
	}
	for i := k.First; i >= skipped && i <= k.Last && i < end; i += k.Step {
		keys = append(keys, string(arguments[i-skipped]))
	}
	if c.findKeys != nil && c.Takes(int(end)) {
		keys = append(keys, NamesOf(c.findKeys(arguments))...)
	}
	return keys
}

// Subcommand returns the subcommand with a name, ignoring case, or nil.
func (c *Command) Subcommand(name []byte) *Command {
	for _, sub := range c.Subcommands {
		if Is(name, sub.Name[len(c.Name)+1:]) {
			return sub
		}
	}
	return nil
}

// Describe writes the command's entry in the reply to COMMAND.
func (c *Command) Describe(w *resp.Writer) {
	var names []string
	for i, name := range flagNames {
		if c.Flags&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if c.findKeys != nil {
		names = append(names, "movablekeys")
	}
	w.Array(10)
	w.String(c.Name)
	w.Integer(int64(c.Arity))
	w.Set(len(names))
	for _, name := range names {
		w.Status(name)
	}
	for _, n := range []int64{c.Keys.First, c.Keys.Last, c.Keys.Step} {
		w.Integer(n)
	}
	w.Set(0) // ACL categories
	w.Set(0) // command tips (hints for clients and proxies)
	w.Set(0) // key specifications
	w.Array(len(c.Subcommands))
	for _, sub := range c.Subcommands {
		sub.Describe(w)
	}
}
