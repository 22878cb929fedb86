package keyspace

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Names cannot be looked up by rank, so RandomName cannot simply draw a rank. It uses the anchors:
// a sample of the names, indexed by their hashes (anchors.go). It picks a random anchor, and draws
// one of the names that follow it. Changing one of these constants needs a cluster version.
const (
	minCandidates    = 16
	maxSoughtAnchors = 256 // how many anchors of each type anchorFrom examines
)

// RandomName returns a name with a prefix, or "" if there is none. The chances of the names are
// only roughly equal. It calls visit for each name that it looks at.
func (e *Editor) RandomName(prefix string, seed uint64, visit func(bytes int)) (name string) {
	anchor := e.anchorFrom(CursorOf(cursorKey(seed)), prefix, visit)
	if anchor == "" {
		anchor = e.anchorFrom(0, prefix, visit)
	}
	candidates := uint64(0)
	for lap, from := range [...]string{anchor, ""} {
		for n := range e.Names(prefix, from) {
			// If no anchor has the prefix, only a small share of the names has it, so all of those names are
			// candidates.
			if visit(len(n.Name)); lap > 0 && n.Name >= anchor ||
				anchor != "" && candidates >= minCandidates && isAnchor(CursorOf(n.Name)) {
				return name
			} else if n.Type == 0 {
				continue
			}
			if candidates++; statemachine.Mix(seed, candidates)%candidates == 0 {
				name = n.Name
			}
		}
	}
	return name
}

// anchorFrom returns the first anchor at or after cursor that begins with prefix. It examines at
// most maxSoughtAnchors anchors of each type, and returns "" if none of them matches.
func (e *Editor) anchorFrom(cursor uint64, prefix string, visit func(bytes int)) string {
	first := ""
	for _, c := range e.all() {
		sought := 0
		for key := range c.shared().anchors.From(cursorKey(cursor)) {
			visit(len(key))
			if sought++; sought > maxSoughtAnchors || first != "" && string(key) > first {
				break
			} else if strings.HasPrefix(string(key[cursorBytes:]), prefix) {
				first = string(key)
			}
		}
	}
	return first[min(cursorBytes, len(first)):]
}
