package storage

import (
	"cmp"
	"errors"
	"io/fs"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// Startup describes a data directory as Start or BeginRepair has left it.
type Startup struct {
	Identity Identity
	Repair   *Repair // nil unless a repair is under way

	// Unchecked is set if Start has changed no file, so Identity.Boot does not count this start yet.
	// The caller must call Precheck and then OpenIdentity before it acts as a member under the
	// identity.
	Unchecked bool
}

// Start is the first step of a node's start. It continues an interrupted repair, and then calls
// OpenIdentity. If precheck is set and the directory is a member's, it changes nothing, and sets
// Startup.Unchecked instead.
//
// If want.Node is 0, the directory of a member, of a founder from Node.Bootstrap, or of an
// unfinished repair keeps its stored node ID. Any other directory starts without an ID.
func Start(dir disk.Dir, want Identity, precheck bool) (s Startup, err error) {
	if s.Repair, err = loadRepair(dir); err != nil {
		return s, err
	}
	id, err := LoadIdentity(dir)
	if err == nil && (id.Cluster != "" || id.Founders() != nil) {
		want.Node = cmp.Or(want.Node, id.Node)
		err = id.mustServe(want)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	switch r := s.Repair; {
	case r != nil && r.Damaged == id.Incarnation:
		s.Identity, err = r.reset(dir, want)
		return s, err
	case r != nil && id.Cluster != r.Cluster && (id.Cluster != "" || id.Restored()):
		s.Repair = nil // the record is stale: the directory now holds other data
	case r != nil:
		want.Node = cmp.Or(want.Node, r.Node)
	}
	if s.Unchecked = precheck && id.Cluster != "" && id.Removed == ""; s.Unchecked {
		s.Identity = id
		return s, nil
	}
	s.Identity, err = OpenIdentity(dir, want)
	return s, err
}
