package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"sync"

	"github.com/drystone-store/drystone"
)

// book is the replicated state. Only follow changes it.
type book struct {
	mu      sync.RWMutex
	numbers map[string]string
}

// change is a command in the log. An empty number deletes the name.
type change struct{ Name, Number string }

func (c change) encode() []byte {
	command, _ := json.Marshal(c) // strings always encode
	return command
}

// follow applies the log until it is closed. Its three cases correspond to Restore, Snapshot and
// Apply of hashicorp/raft's FSM.
func (b *book) follow(commands *drystone.Log) {
	for e := range commands.Committed() {
		var err error
		switch {
		case e.Restore != nil:
			err = b.restore(e.Restore)
		case e.Freeze != nil:
			e.Freeze(b.snapshot())
		default:
			err = b.apply(e)
		}
		if err != nil {
			e.Fail(err) // stops the node, and Wait returns err
		}
	}
}

// format is the latest format version of commands that this release applies. A command without the
// field Format has version 0.
const format = 0

// apply executes a command, and replies with the previous number. It returns an error for a command
// of a later release.
func (b *book) apply(e *drystone.Entry) error {
	var c struct {
		Format int
		change
	}
	err := json.Unmarshal(e.Command, &c)
	if c.Format > format {
		return fmt.Errorf("a command has format %d: start a newer release", c.Format)
	}
	if err != nil {
		e.Reply([]byte("bad_command")) // unlike err, this text is the same in every release
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	e.Reply([]byte(b.numbers[c.Name]))
	if c.Number == "" {
		delete(b.numbers, c.Name)
	} else {
		b.numbers[c.Name] = c.Number
	}
	return nil
}

// snapshot returns a function that writes the state as it is now, while later commands are applied.
func (b *book) snapshot() func(io.Writer) error {
	frozen := maps.Clone(b.numbers)
	return func(w io.Writer) error { return json.NewEncoder(w).Encode(frozen) }
}

func (b *book) restore(r io.Reader) error {
	numbers := map[string]string{}
	if err := json.NewDecoder(r).Decode(&numbers); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.numbers = numbers
	return nil
}

func (b *book) lookUp(name string) (number string, found bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	number, found = b.numbers[name]
	return number, found
}
