package application

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
)

// Writes are blocked while the node copies the plain Go maps and slices of a state, unlike its
// drystone.Maps. So the node's status warns of a map or slice with largeElements or more. And if a
// copy is slow, the nodes compare their states less often.
const (
	largeElements = 100_000

	// If a copy takes slowCopyTime or longer, a leader fills the pauses between the comparisons of
	// whole states with comparisons that cover only the writes and their results.
	slowCopyTime = 25 * time.Millisecond

	// copyPauseFactor limits the share of a replay that is spent on slow copies. It is far below
	// hashPauseFactor, so that a node which is slower than its leader still takes part in each
	// comparison.
	copyPauseFactor = 10

	// copyAllowance is how long a node may spend on copies before copyPauseFactor applies. Within it,
	// a replay is checked against the very last comparison.
	copyAllowance = 5 * time.Second
)

// timedCopy records when a copy of the state for a comparison ended, and how long it took.
type timedCopy struct {
	ended time.Time
	took  time.Duration
	total time.Duration // of this copy and all earlier ones
}

// isTooRecent reports whether the node should skip the next copy. Without that, a node that replays
// its log would make a slow copy for every past comparison.
func (c timedCopy) isTooRecent() bool {
	return c.total >= copyAllowance && c.took >= slowCopyTime &&
		time.Since(c.ended) < copyPauseFactor*c.took
}

// copyTime returns how long a copy of the state takes, as measured at the last checkpoint. Unless
// the state is known to be large, it returns the shorter time of the last two checkpoints, because
// one slow copy may be due to a busy machine.
func (m *Machine) copyTime() time.Duration {
	if m.instance.advice.Load() != "" {
		return m.undo.checkpointTime
	}
	return min(m.undo.checkpointTime, m.previousCheckpointTime)
}

// LargestPlain returns the Go map or slice in the state that has the most elements, and its path,
// such as "Jobs.Done". It looks only at a sample of a collection's elements, and not into a
// drystone.Map.
func (m *Machine) LargestPlain() (path string, elements int) {
	const maxVisits, sample = 2000, 8
	type place struct {
		path  string
		value reflect.Value
	}
	queue := []place{{reflect.TypeOf(m.state).Elem().Name(), reflect.ValueOf(m.state).Elem()}}
	for i := 0; i < len(queue) && i < maxVisits; i++ {
		at, v := queue[i].path, queue[i].value
		switch v.Kind() {
		case reflect.Pointer:
			queue = append(queue, place{at, v.Elem()})
		case reflect.Struct:
			if t := v.Type(); !strings.HasSuffix(t.PkgPath(), "/internal/service/exact") &&
				t.PkgPath() != "time" {
				for f := range v.NumField() {
					queue = append(queue, place{at + "." + t.Field(f).Name, v.Field(f)})
				}
			}
		case reflect.Map, reflect.Slice:
			if v.Type().Elem().Kind() == reflect.Uint8 && v.Kind() == reflect.Slice {
				continue // a []byte counts as one value, not as a collection
			}
			if v.Len() > elements {
				path, elements = at, v.Len()
			}
			end := len(queue) + sample
			for _, element := range v.Seq2() {
				if queue = append(queue, place{at + "[…]", element}); len(queue) == end {
					break
				}
			}
		}
	}
	return path, elements
}

// adviseOnSize sets the advice in the node's status. The advice names the state's largest plain Go
// map or slice if that has at least largeElements, and is empty otherwise.
func (m *Machine) adviseOnSize() {
	advice := ""
	if path, elements := m.LargestPlain(); elements >= largeElements {
		advice = fmt.Sprintf("%s in the state has %s in a plain Go map or slice: the node keeps a "+
			"second copy of it to undo panics, and writes wait while it is copied. Keep it in a "+
			"drystone.Map", path, words.Plural(elements, "element"))
	}
	m.instance.advice.Store(advice)
}
