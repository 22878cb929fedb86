package keyspace

import "unicode/utf8"

// Limits of a unique name, and of the time for which a stack keeps it.
const (
	MaxUniqueBytes = 256
	MaxKeepMs      = MaxDelayMs
)

// ValidUnique reports whether a job can have this unique name.
func ValidUnique(name string) bool {
	return name != "" && len(name) <= MaxUniqueBytes && utf8.ValidString(name)
}

// JobState is the state of a unique job. Stored replies hold these numbers.
type JobState uint8

// The states, in the order in which a lookup prefers them.
const (
	JobReserved JobState = 1 + iota
	JobWaiting
	JobDelayed
	JobDone // it was acknowledged, and its name is kept
	JobDead
	JobRemoved // it has left its stack in another way, and its name is kept
)

// String returns the state's name in the API.
func (s JobState) String() string {
	return [...]string{"", "reserved", "waiting", "delayed", "done", "dead", "removed"}[s]
}
