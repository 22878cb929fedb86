package explore

import (
	"crypto/sha256"
	"encoding/binary"
	"math/bits"

	"github.com/drystone-store/drystone/raft"
)

// digest is a 128-bit hash. The digest of a multiset is the sum of the digests of its elements.
type digest struct{ hi, lo uint64 }

func hash(b []byte) digest {
	sum := sha256.Sum256(b)
	return digest{binary.LittleEndian.Uint64(sum[:]), binary.LittleEndian.Uint64(sum[8:])}
}

func (d digest) plus(o digest) digest {
	lo, carry := bits.Add64(d.lo, o.lo, 0)
	hi, _ := bits.Add64(d.hi, o.hi, carry)
	return digest{hi, lo}
}

func (d digest) less(o digest) bool { return d.hi < o.hi || d.hi == o.hi && d.lo < o.lo }

// If the nodes of the first configuration swap their numbers, or those outside it do, everything
// goes on in the same way. So worlds that differ only by such a renaming count as one. It is known
// by the least digest that any renaming gives.
//
// This needs cores that behave alike whichever of two nodes has the lower number. There is one
// exception: a leader that removes itself picks its successor by number, and sends it TimeoutNow.
// That message is never delivered here, since any node may become a candidate at any moment.

// renaming gives node i the number r[i]; r[0] is not used.
type renaming [maxNodes + 1]raft.NodeID

func (r *renaming) of(id raft.NodeID) raft.NodeID { return r[id] }

// renamings returns all that leave a world the same; the first changes nothing.
func renamings(b Bounds) (all []renaming) {
	identity := renaming{}
	for i := range identity {
		identity[i] = raft.NodeID(i)
	}
	if b.Named {
		return []renaming{identity}
	}
	var permute func(r renaming, from, to int, rest func(renaming))
	permute = func(r renaming, from, to int, rest func(renaming)) {
		if from >= to {
			rest(r)
			return
		}
		for i := from; i <= to; i++ {
			r[from], r[i] = r[i], r[from]
			permute(r, from+1, to, rest)
			r[from], r[i] = r[i], r[from]
		}
	}
	permute(identity, 1, b.Voters, func(r renaming) {
		permute(r, b.Voters+1, b.nodes(), func(r renaming) { all = append(all, r) })
	})
	return all
}

// digests returns the digests of one thing under every renaming.
func (e *explorer) digests(encode func(dst []byte, as func(raft.NodeID) raft.NodeID) []byte,
) []digest {
	all := make([]digest, len(e.renamings))
	for i := range e.renamings {
		e.scratch = encode(e.scratch[:0], e.renamings[i].of)
		all[i] = hash(e.scratch)
	}
	return all
}

// canonical returns the digest by which a world is known. It leaves out what was used up of the
// bounds.
func (e *explorer) canonical(w *world) digest {
	least := digest{^uint64(0), ^uint64(0)}
	for r := range e.renamings {
		var sum digest
		for _, id := range w.nodes[:e.bounds.nodes()] {
			sum = sum.plus(e.nodes[id].digests[r])
		}
		for _, id := range w.pending {
			sum = sum.plus(e.messageDigests[int(id)*len(e.renamings)+r])
		}
		if sum.less(least) {
			least = sum
		}
	}
	return least.plus(e.historyDigests[w.history])
}
