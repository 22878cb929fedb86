package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/raft"
)

// narratedEntry is a log entry that holds a request of the scenario.
type narratedEntry struct {
	raft.Position
	ticket int // identifies the client's attempt
	id     api.RequestID
	batch  uint64 // the number of the batch that holds the request
	offset int    // the request's position in its batch

	request   *narratedRequest
	holders   []*server // the nodes whose disks had the entry at the last report
	committed bool
	applied   bool
}

func (e *narratedEntry) String() string {
	return fmt.Sprintf("%s (index %d, term %d)", e.request.text, e.Index, e.Term)
}

func (e *narratedEntry) isOnDisk(r *record) bool {
	term, ok := r.durable.term(e.Index)
	return ok && term == e.Term
}

// onEntry is called when a node hands an entry with an operation's request to its disk.
func (n *narrator) onEntry(op int, e narratedEntry) {
	if n == nil {
		return
	}
	isSame := func(other narratedEntry) bool { return other.Position == e.Position }
	if !slices.ContainsFunc(n.written[op], isSame) {
		n.written[op] = append(n.written[op], e)
	}
}

// findEntries notes the new entries of the requests. A request that is resent may have several.
func (n *narrator) findEntries() {
	for _, r := range n.requests {
		written := n.written[r.op]
		for ; r.places < len(written); r.places++ {
			e := written[r.places]
			e.request = r
			isSameAttempt := func(old narratedEntry) bool { return old.ticket == e.ticket }
			if slices.ContainsFunc(written[:r.places], isSameAttempt) {
				n.reportDisks()
				n.add("%s has not seen %s applied, so it has resent the request by itself. The "+
					"leader appends it again, at index %d.", n.nameOf(e.id.Node), r.text, e.Index)
			}
			if slices.ContainsFunc(n.entries, func(old *narratedEntry) bool {
				return old.Position == e.Position
			}) {
				n.explain(ruleSharedEntry)
			}
			n.entries = append(n.entries, &e)
		}
	}
}

func (n *narrator) holders(e *narratedEntry) []*server {
	return n.hosts(func(h *server) bool { return e.isOnDisk(h.record) })
}

func (n *narrator) isCommitted(e *narratedEntry) bool {
	log := n.world.check.committed
	return int(e.Index) <= len(log) && log[e.Index-1].term == e.Term
}

func (n *narrator) reportCommits() {
	for _, e := range n.entries {
		if e.committed || !n.isCommitted(e) {
			continue
		}
		e.committed = true
		n.reportDisks()
		log := n.world.check.committed
		if term := log[len(log)-1].term; term > e.Term {
			n.add("Entry %d of term %d is committed, and with it the earlier entry %v.", len(log), term, e)
			n.explain(ruleEarlierTerm)
			continue
		}
		majority := ""
		if check := &n.world.check; check.agree(check.latest(), e.isOnDisk) {
			majority = ", a majority"
		}
		n.add("The entry %v is committed. It is stored on %s%s.", e, n.list(n.holders(e)), majority)
		n.explainParallelWrite(e)
	}
}

// explainParallelWrite explains an entry that followers have stored before its leader has.
func (n *narrator) explainParallelWrite(e *narratedEntry) {
	leader := n.world.leader()
	if leader != nil && stateOf(leader).leads == e.Term && !e.isOnDisk(leader.record) {
		n.explain(ruleParallelWrite)
	}
}

// reportSkippedEntries reports committed entries whose request was not executed when they were
// applied. Otherwise a resent request would seem to take effect twice.
func (n *narrator) reportSkippedEntries() {
	for _, e := range n.entries {
		if !e.committed || e.applied || n.world.truth.Index < uint64(e.Index) {
			continue
		}
		e.applied = true
		done := n.world.clients.ops[e.request.op].done
		switch {
		case done == nil || done.Index > uint64(e.Index):
			n.add("The state machine rejects %v%s. The entry has no effect.", e,
				because(n.formatRejection(e)))
		case done.Index < uint64(e.Index):
			n.add("The entry %v has no effect: the request was executed at index %d, and the state "+
				"machine skips duplicates (§8).", e, done.Index)
		}
	}
}

// reportDisks reports which disks have gained or lost an uncommitted entry. It is called only just
// before something else is narrated, so that the writes of several nodes share a sentence.
func (n *narrator) reportDisks() {
	for _, e := range n.entries {
		if n.isCommitted(e) {
			continue
		}
		var overwritten, dropped []*server
		for _, h := range e.holders {
			term, ok := h.record.durable.term(e.Index)
			if !ok {
				dropped = append(dropped, h)
			} else if term != e.Term {
				overwritten = append(overwritten, h)
			}
		}
		kept := len(e.holders) - len(overwritten) - len(dropped)
		e.holders = n.holders(e)
		if len(overwritten) > 0 {
			n.add("The entry %v is overwritten on %s.", e, n.list(overwritten))
			n.explain(ruleConflict)
		}
		if len(dropped) > 0 {
			n.add("The entry %v is gone from %s.", e, n.list(dropped))
		}
		if len(e.holders) > kept {
			n.add("The entry %v is now stored on %s.", e, n.list(e.holders))
			n.explainParallelWrite(e)
		}
	}
}

// reportUnsafeEntries reports entries that a majority stores, but that a later leader could still
// overwrite.
func (n *narrator) reportUnsafeEntries() {
	check := &n.world.check
	for _, e := range n.entries {
		if !check.agree(check.latest(), e.isOnDisk) {
			continue
		}
		leader := n.world.leader()
		if !e.committed && leader != nil && stateOf(leader).leads > e.Term {
			n.add("A majority stores %s, but it is not committed: a leader counts replicas only for "+
				"entries of its own term (§5.4.2).", e.request.text)
		}
		rivals := n.hosts(func(h *server) bool {
			return !h.record.durable.holds(e.Index, e.Term) && n.isElectable(h)
		})
		if len(rivals) > 0 {
			n.add("%s could still be elected, and would overwrite %s: the logs of a majority are not "+
				"more up to date (§5.4.1).", n.list(rivals), e.request.text)
			n.explain(ruleUpToDate)
		}
	}
}

// reportOutdatedLogs reports the running nodes that the election restriction keeps from winning.
func (n *narrator) reportOutdatedLogs() {
	check := &n.world.check
	for _, h := range n.sortedHosts() {
		ahead := n.hosts(func(peer *server) bool { return isBehind(h.record, peer.record) })
		isAhead := func(r *record) bool { // a directory that was wiped no longer counts
			return slices.ContainsFunc(ahead, func(peer *server) bool { return peer.record == r })
		}
		if h.up && check.agree(check.latest(), isAhead) {
			n.add("%s cannot be elected: its log is less up to date than the logs of %s (§5.4.1).",
				n.name(h), n.list(ahead))
			n.explain(ruleUpToDate)
		}
	}
}

// isElectable reports whether a node's log is at least as up to date as the logs of a majority.
func (n *narrator) isElectable(h *server) bool {
	check := &n.world.check
	return check.agree(check.latest(), func(r *record) bool { return !isBehind(h.record, r) })
}

func isBehind(a, b *record) bool {
	return cmp.Or(cmp.Compare(a.durable.lastTerm(), b.durable.lastTerm()),
		cmp.Compare(a.durable.last(), b.durable.last())) < 0
}

func (n *narrator) sortedHosts() []*server {
	return slices.SortedStableFunc(slices.Values(n.world.hosts), func(a, b *server) int {
		return cmp.Compare(n.name(a), n.name(b))
	})
}

// LogLegend explains the tables in a narration.
const LogLegend = "A table shows the term of each entry on each node's disk. A star marks a " +
	"request of the scenario. The cluster also writes entries of its own, such as the first of " +
	"each leader's term. A dash marks an entry that a snapshot has replaced."

// maxColumns is how many of the last log indexes a table shows.
const maxColumns = 10

// drawLogs adds a table of the logs on the disks, as the paper's figures draw them.
func (n *narrator) drawLogs() {
	var last raft.Index
	for _, h := range n.world.hosts {
		last = max(last, h.record.durable.last())
	}
	first := last - min(last, maxColumns) + 1
	row := func(head string, cell func(raft.Index) string, note string) {
		text := fmt.Sprintf("  %-13s", head)
		for i := first; i <= last; i++ {
			text += fmt.Sprintf("%-*s ", max(3, len(fmt.Sprint(last))), cell(i))
		}
		n.add("%s", strings.TrimRight(text+" "+note, " "))
	}
	n.add("")
	row("index", func(i raft.Index) string { return fmt.Sprint(i) },
		fmt.Sprintf("committed up to %d", len(n.world.check.committed)))
	for _, h := range n.sortedHosts() {
		row(n.name(h), func(i raft.Index) string { return n.formatCell(h, i) }, formatState(h))
	}
	n.add("")
}

func (n *narrator) formatCell(h *server, i raft.Index) string {
	term, ok := h.record.durable.term(i)
	at := raft.Position{Index: i, Term: term}
	switch {
	case i <= h.record.durable.base:
		return "-"
	case !ok:
		return ""
	case slices.ContainsFunc(n.entries, func(e *narratedEntry) bool { return e.Position == at }):
		return fmt.Sprintf("%d*", term)
	}
	return fmt.Sprint(term)
}

func formatState(h *server) string {
	var notes []string
	if !h.up {
		notes = append(notes, "down")
	}
	if term := stateOf(h).leads; term > 0 {
		notes = append(notes, fmt.Sprint("leader of term ", term))
	}
	if base := h.record.durable.base; base > 0 {
		notes = append(notes, fmt.Sprint("snapshot up to ", base))
	}
	return strings.Join(notes, ", ")
}
