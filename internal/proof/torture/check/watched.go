package check

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// stream is what somebody heard who watches keys, from the first revision to the last without a
// gap.
type stream struct {
	first, last history.Revision
	changes     map[change][]string // the values that were put; none if it was no put
}

type change struct {
	key      string
	revision history.Revision
}

// watched checks what was heard of keys: each change once, in their order, and nothing else.
func (r *Report) watched(events []history.Event, deeds map[string][]deed) {
	streams := map[int]*stream{}
	before := map[int]*history.Event{}
	broken := func(key, format string, args ...any) {
		r.Problems = append(r.Problems, Problem{Watched, key, fmt.Sprintf(format, args...)})
	}
	for i := range events {
		e := &events[i]
		s := streams[e.Stream]
		if s == nil {
			s = &stream{first: e.Revision, changes: map[change][]string{}}
			streams[e.Stream] = s
		}
		if last := before[e.Stream]; last != nil && order(last, e) >= 0 {
			broken(e.Key, "the watcher received event %s of key %s out of order or twice, after event %s",
				e.ID, e.Key, last.ID)
		}
		if !possible(e, deeds[e.Key]) {
			broken(e.Key, "the watcher received event %s (%s %q, key %s), but no client requested that "+
				"change", e.ID, e.Event, e.Value,
				e.Key)
		}
		s.last, before[e.Stream] = e.Revision, e
		if e.Event == history.Put { // a transaction may put a key twice, or delete it as well
			of := change{e.Key, e.Revision}
			s.changes[of] = append(s.changes[of], e.Value)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(deeds)) {
		values, _ := revisions(key, deeds[key])
		for _, revision := range slices.Sorted(maps.Keys(values)) {
			for _, number := range slices.Sorted(maps.Keys(streams)) {
				s := streams[number]
				told, value := s.changes[change{key, revision}], values[revision]
				if revision >= s.first && revision <= s.last && !slices.Contains(told, value) {
					broken(key, "revision %s of key %s has the value %q, but the watcher received %q for it "+
						"while watching revisions %s to %s",
						revision, key, value, told, s.first, s.last)
				}
			}
		}
	}
}

// order compares events by their places in the log.
func order(a, b *history.Event) int {
	return cmp.Or(cmp.Compare(a.Revision, b.Revision), cmp.Compare(partOf(a), partOf(b)))
}

// partOf counts the changes of one revision. The last one has no number behind the point.
func partOf(e *history.Event) int {
	_, number, _ := strings.Cut(e.ID, ".")
	if part, err := strconv.Atoi(number); err == nil {
		return part
	}
	return math.MaxInt
}

// possible reports whether the operations on a key can have had such an effect.
func possible(e *history.Event, deeds []deed) bool {
	_, err := strconv.ParseInt(e.Value, 10, 64)
	return slices.ContainsFunc(deeds, func(d deed) bool {
		switch e.Event {
		case history.Put:
			return d.do == history.Put && d.args.Value == e.Value || d.do == history.Incr && err == nil
		case history.Delete:
			return d.do == history.Delete
		}
		return d.args.TTL != ""
	})
}
