package storage

import (
	"fmt"
	"strconv"

	"github.com/drystone-store/drystone/raft"
)

// Origin names the data that a restored cluster begins with: the log of another cluster, up to an
// entry. Equal origins are equal data, by the Log Matching property (§5.3), whether they were read
// from a backup or from a node's directory. The zero Origin belongs to a cluster that began empty.
//
// A restore with `--before INDEX.N` keeps only the first writes of that entry, so two restores
// could end at the same entry with different data. To give them different origins, the restore adds
// the number of dropped writes to the entry's term.
type Origin struct {
	Cluster string     `json:"cluster"`
	Index   raft.Index `json:"index"`
	Term    raft.Term  `json:"term"`
}

// IsZero reports whether nothing was restored.
func (o Origin) IsZero() bool { return o == Origin{} }

// Position returns the index and term of the last restored entry.
func (o Origin) Position() raft.Position { return raft.Position{Index: o.Index, Term: o.Term} }

// Base returns the position of the snapshot with which the new cluster's log begins: the restored
// data, and one more entry that replaces the old membership. It is zero for the zero Origin.
func (o Origin) Base() raft.Position {
	if o.IsZero() {
		return raft.Position{}
	}
	return raft.Position{Index: o.Index + 1, Term: max(1, o.Term)}
}

// Lineage returns the first 64 bits of the cluster's ID if the cluster began with restored data,
// and otherwise 0.
func (id Identity) Lineage() uint64 {
	if id.Origin.IsZero() || len(id.Cluster) < 16 {
		return 0
	}
	n, _ := strconv.ParseUint(id.Cluster[:16], 16, 64)
	return max(1, n)
}

func (o Origin) String() string {
	return fmt.Sprintf("cluster %s up to entry %d of term %d", o.Cluster, o.Index, o.Term)
}
