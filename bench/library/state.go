package library

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"

	"github.com/drystone-store/drystone/bench/load"
)

// A command is a key of 8 bytes and a value.
const (
	keyBytes     = 8
	commandBytes = keyBytes + load.ValueBytes
)

func newCommand(key int) []byte {
	command := make([]byte, commandBytes)
	binary.LittleEndian.PutUint64(command, uint64(key))
	return command
}

// State is the state machine of every library: a map from keys to values.
type State map[uint64][]byte

// Apply executes a command.
func (s State) Apply(command []byte) {
	key, value := binary.LittleEndian.Uint64(command), command[keyBytes:]
	if old, found := s[key]; found {
		copy(old, value)
		return
	}
	s[key] = bytes.Clone(value)
}

// Snapshot returns the commands that rebuild the state.
func (s State) Snapshot() []byte {
	commands := make([]byte, 0, len(s)*commandBytes)
	for key, value := range s {
		commands = append(binary.LittleEndian.AppendUint64(commands, key), value...)
	}
	return commands
}

// Restore replaces the state with a snapshot.
func (s State) Restore(snapshot io.Reader) error {
	commands, err := io.ReadAll(snapshot)
	if err != nil {
		return err
	}
	clear(s)
	s.applyAll(commands)
	return nil
}

func (s State) applyAll(commands []byte) {
	for command := range slices.Chunk(commands, commandBytes) {
		s.Apply(command)
	}
}
