package statemachine

import (
	"sort"

	"github.com/drystone-store/drystone/internal/base/persistent/deque"
	"github.com/drystone-store/drystone/internal/core/api"
)

// A request ID that a node assigns (node.boot.serial) is easy to guess, and can be used to look up
// the request's reply. So from cluster version api.OwnersSince on, a node session records the scope
// (the token name) that owns each of its recent serials. It stores only the changes of scope, which
// costs nothing in a cluster without tokens.

// ownerRun is a range of consecutive request serials that one scope (token name) owns. It ends
// where the next run begins.
type ownerRun struct {
	first uint64 // the first serial of the run
	batch uint64 // the number of the batch that holds the run's first serial
	scope string
}

// maxOwnerRuns is how many ownerRuns a node session keeps, unless it needs more to know the owners
// of the results that it still holds. Changing this constant needs a new cluster version.
const maxOwnerRuns = 1024

func (r ownerRun) hash() uint64 { return HashString(Mix(Mix(mixC, r.first), r.batch), r.scope) }

// ownerOf returns the scope that owns the node-assigned ID of a request that is being applied.
func (s *State) ownerOf(r *api.Request) string {
	if !s.rules.ScopedRequestIDs {
		return ""
	}
	return r.Identity.Scope
}

// recordOwners notes the owners of a batch that was just added to its node session.
func (s *State) recordOwners(n *nodeSession, b *api.Batch) {
	last := ""
	if count := deque.Len(&n.owners); count > 0 {
		last = deque.At(&n.owners, count-1).scope
	}
	for i := range b.Requests {
		r := &b.Requests[i]
		if owner := s.ownerOf(r); owner != last && r.Serial != 0 {
			if deque.Len(&n.owners) == 0 {
				n.addOwner(ownerRun{}) // all earlier requests were made without a token
			}
			n.addOwner(ownerRun{r.Serial, b.Number, owner})
			last, s.hasScopedIDs = owner, true
		}
	}
	for deque.Len(&n.owners) > maxOwnerRuns && deque.At(&n.owners, 1).batch <= n.acked {
		n.sum -= deque.PopBottom(&n.owners).hash()
	}
}

func (n *nodeSession) addOwner(r ownerRun) {
	deque.PushTop(&n.owners, r)
	n.sum += r.hash()
}

// owner returns the scope of a serial that the session has already applied. It returns false if the
// serial is older than all runs.
func (n *nodeSession) owner(serial uint64) (scope string, known bool) {
	next := sort.Search(deque.Len(&n.owners), func(i int) bool {
		return deque.At(&n.owners, i).first > serial
	})
	if next == 0 {
		return "", deque.Len(&n.owners) == 0
	}
	return deque.At(&n.owners, next-1).scope, true
}

// isForeign reports whether a request is known to belong to another scope than id.scope.
func (s *State) isForeign(id nodeRequest) bool {
	if b := s.batch; b != nil && b.Node == id.node && b.Boot == id.boot {
		if at, found := searchResults(s.results, id.serial); found {
			return s.ownerOf(&b.Requests[at]) != id.scope
		}
	}
	session := s.nodes.find(id.node, id.boot)
	if session == nil || id.serial > session.serial() {
		return false
	}
	owner, known := session.owner(id.serial)
	return known && owner != id.scope
}

// recallUnscoped returns the stored reply to a write that had r's key and command, but was made
// without a token. A client that is given a token between two attempts must not have its write
// executed twice.
func (s *State) recallUnscoped(r *api.Request, print fingerprint) (api.Result, bool) {
	if s.ownerOf(r) == "" {
		return api.Result{}, false
	}
	id := keyID{key: r.Identity.Key}
	fate, same := api.Fate{}, false
	if row, found := s.keyRow(id); found {
		fate, same = row.fate(), row.print == print
	} else if slot, number := s.slotOf(id); number > 0 {
		var stored fingerprint
		fate, stored = s.fateInSlot(slot, number)
		same = stored == print
	}
	if fate.State != api.FateApplied || !same {
		return api.Result{}, false
	}
	return s.repeat(r, fate, true), true
}

func (n *nodeSession) writeOwners(w *replyWriter) {
	w.Uvarint(uint64(deque.Len(&n.owners)))
	for r := range deque.All(&n.owners) {
		w.Uvarint(r.first)
		w.Uvarint(r.batch)
		w.String(r.scope)
	}
}

func (n *nodeSession) readOwners(r *replyReader) {
	for count := r.Uvarint(); count > 0 && r.Err() == nil; count-- {
		n.addOwner(ownerRun{first: r.Uvarint(), batch: r.Uvarint(), scope: r.String()})
	}
}
