package diskstate

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"io/fs"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
)

// maxFormerOwners limits the size of a position. The oldest owners are dropped first.
const maxFormerOwners = 16

// history names the commands and the data directories that have led to a position.
type history struct {
	results uint64    // the hash of all commands and their results, up to the position
	last    commandID // the position's command; zero for the position of a Restore
	ancestry
}

// commandID identifies a command in a log without its reply, which the journal may have lost.
type commandID struct {
	index, logTime uint64
	checksum       uint32
}

func identify(ctx *statemachine.Context, command []byte) commandID {
	return commandID{ctx.Index, ctx.LogTime, crc32.Checksum(command, castagnoli)}
}

// ancestry names the data directories that are older than a position's owner.
type ancestry struct {
	// origin is the hash of the ID of the cluster from which the owner's cluster was restored or
	// recovered, or 0.
	origin uint64
	// node is the owner's node ID, and admitted is the index at which the owner joined its cluster.
	node, admitted uint64
	formerOwners   []uint64 // the hashes of the database's earlier owners and origins
}

func hashName(name string) uint64 { return statemachine.HashBytes(0, []byte(name)) }

// loadAncestry sets the ancestry that new positions record, and finds out whether the data
// directory is older than the application's position.
func (m *Machine) loadAncestry(cluster string) error {
	id, err := storage.LoadIdentity(m.journal.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	stored := m.at.history
	m.isSuperseded = stored != nil && !m.OwnsPosition() && m.precedesPosition(cluster, id)

	owners := m.ancestry.formerOwners // kept if a failed Restore has discarded the position
	if stored != nil {
		owners = stored.formerOwners
	}
	if m.at.owner != "" && !m.OwnsPosition() {
		owners = append(slices.Clone(owners), hashName(m.at.owner))
		if stored != nil && stored.origin != 0 && stored.origin != hashName(cluster) &&
			!slices.Contains(owners, stored.origin) {
			owners = append(owners, stored.origin)
		}
	}
	m.ancestry = ancestry{
		node: id.Node, admitted: id.Admitted,
		formerOwners: owners[max(0, len(owners)-maxFormerOwners):],
	}
	if !id.Origin.IsZero() {
		m.ancestry.origin = hashName(id.Origin.Cluster)
	}
	return nil
}

// precedesPosition reports whether the data directory, which has the given identity, is older than
// the owner of the application's position. That position must have a history.
func (m *Machine) precedesPosition(cluster string, id storage.Identity) bool {
	stored := m.at.history
	wasOwner := slices.Contains(stored.formerOwners, hashName(m.owner))
	if !strings.HasPrefix(m.at.owner, cluster+"/") {
		wasRestored := stored.origin == hashName(cluster) ||
			slices.Contains(stored.formerOwners, hashName(cluster))
		return wasOwner || wasRestored
	}
	// Within a cluster, only a replacement supersedes a directory. The database of another member is
	// a mere copy, even if it was once copied from this directory.
	return stored.node == id.Node && (wasOwner || id.Admitted < stored.admitted)
}

func (h *history) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, h.results)
	b = binary.AppendUvarint(b, h.last.index)
	b = binary.AppendUvarint(b, h.last.logTime)
	b = binary.LittleEndian.AppendUint32(b, h.last.checksum)
	b = binary.LittleEndian.AppendUint64(b, h.origin)
	b = binary.AppendUvarint(b, h.node)
	b = binary.AppendUvarint(b, h.admitted)
	for _, owner := range h.formerOwners {
		b = binary.LittleEndian.AppendUint64(b, owner)
	}
	return b
}

func decodeHistory(b []byte) (*history, error) {
	d := codec.NewDecoder(b)
	h := &history{results: d.Uint64()}
	h.last = commandID{d.Uvarint(), d.Uvarint(), d.Uint32()}
	h.origin = d.Uint64()
	h.node = d.Uvarint()
	h.admitted = d.Uvarint()
	for d.Err() == nil && d.Len() > 0 {
		h.formerOwners = append(h.formerOwners, d.Uint64())
	}
	return h, d.End()
}
