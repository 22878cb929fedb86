package importclient

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// importClock converts the absolute times of an input for the cluster.
type importClock struct {
	offsetMs    int64  // a node's wall clock minus the local one
	placeholder []byte // a name that the token may write, and that does not exist
}

// newImportClock returns the clock for an import. r must be the reply to a check that has just
// arrived, because its time is compared with the local clock.
func newImportClock(r *importReply) importClock {
	return importClock{
		offsetMs:    r.NowMs - time.Now().UnixMilli(),
		placeholder: fmt.Appendf(nil, "%sexpired-%016x", r.TokenPrefix, rand.Uint64()),
	}
}

func (c *importClock) now() uint64 { return uint64(time.Now().UnixMilli() + c.offsetMs) }

// convert turns the absolute times of a part into a TTL and delays that count from now. It also
// adds the absolute due time of an item.
func (c *importClock) convert(p *importPart, now uint64) {
	left := func(at uint64) uint64 { return max(at, now+1) - now }
	if p.expiresAt > 0 {
		p.ttlMs = left(p.expiresAt)
	}
	if len(p.dueAt) == 0 {
		return
	}
	var elements []byte
	for d, times := codec.NewDecoder(p.elements), codec.NewDecoder(p.dueAt); d.Len() > 0; {
		member := d.Bytes()
		if m := codec.NewDecoder(member); m.Len() > 0 {
			deliveries, at := m.Uvarint(), uint64(0)
			if delayMs := m.Uvarint(); delayMs > 0 {
				at = times.Uvarint()
			}
			if at > 0 {
				member = binary.AppendUvarint(binary.AppendUvarint(nil, deliveries), left(at))
				member = append(member, m.Take(uint64(m.Len()))...)
				member = binary.AppendUvarint(member, at)
			}
		}
		elements = codec.AppendBytes(codec.AppendBytes(elements, member), d.Bytes())
	}
	p.elements = elements
}

// skip replaces a part of an expired object by an empty set, which the cluster counts as created
// but does not store. Leaving the part out would change the numbers of the later parts. Another run
// with different times may go on to import the object's remaining parts, so the set has a TTL of 1
// ms, which makes them expire.
func (c *importClock) skip(p *importPart) error {
	if len(c.placeholder) > maxNameBytes {
		return lineError(p.line, "the object has expired, and the token's prefix is too long to skip "+
			"it: remove the line, or use another token")
	}
	*p = importPart{
		line: p.line, database: p.database, name: c.placeholder, continues: p.continues, of: typeSet,
		ttlMs: 1,
	}
	return nil
}
