package client

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"time"
)

// importTimesSince is the cluster version from which a batch can have the absolute time of an item.
const importTimesSince = 6

// importClock converts the absolute times of an input for the cluster.
type importClock struct {
	offsetMs    int64  // a node's wall clock minus the local one
	keepsDueAt  bool   // the cluster accepts the absolute time of an item
	placeholder []byte // a name that the token may write, and that does not exist
}

// newImportClock returns the clock for an import. r must be the reply to a check that has just
// arrived, because its time is compared with the local clock.
func newImportClock(r *importReply) importClock {
	c := importClock{
		keepsDueAt:  r.ClusterVersion >= importTimesSince,
		placeholder: fmt.Appendf(nil, "%sexpired-%016x", r.TokenPrefix, rand.Uint64()),
	}
	if r.NowMs > 0 { // release 0.4 does not send it
		c.offsetMs = r.NowMs - time.Now().UnixMilli()
	}
	return c
}

func (c *importClock) now() uint64 { return uint64(time.Now().UnixMilli() + c.offsetMs) }

// convert turns the absolute times of a part into a TTL and delays that count from now. If the
// cluster accepts the absolute due time of an item, convert adds that too.
func (c *importClock) convert(p *importPart, now uint64) {
	left := func(at uint64) uint64 { return max(at, now+1) - now }
	if p.expiresAt > 0 {
		p.ttlMs = left(p.expiresAt)
	}
	if len(p.dueAt) == 0 {
		return
	}
	var elements []byte
	for d, times := partDecoder(p.elements), partDecoder(p.dueAt); len(d) > 0; {
		member := d.bytes()
		if m := partDecoder(member); len(m) > 0 {
			deliveries, at := m.number(), uint64(0)
			if delayMs := m.number(); delayMs > 0 {
				at = times.number()
			}
			if at > 0 {
				member = append(binary.AppendUvarint(binary.AppendUvarint(nil, deliveries), left(at)), m...)
				if c.keepsDueAt {
					member = binary.AppendUvarint(member, at)
				}
			}
		}
		elements = appendBytes(appendBytes(elements, member), d.bytes())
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
