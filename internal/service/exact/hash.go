package exact

import (
	"hash/fnv"
	"math/bits"
)

// A hash must not depend on which pointers are shared, because a restart can change that: a
// snapshot of release 0.2 gives some shared pointers separate targets, and a pointer to a package
// variable points to a copy after a restart. So a value is hashed as a graph whose vertices are the
// targets of pointers and the Go maps.
//
// A vertex from which no cycle can be reached gets a Merkle hash. Every other vertex gets a hash of
// the vertices within cycleRounds steps of it, and the distinct hashes of these vertices are
// summed. Replacing a shared vertex by two equal copies changes neither a Merkle hash nor that sum.

// cycleRounds is how many steps along a cycle the hash of one vertex covers.
const cycleRounds = 8

type graph struct {
	depth
	vertices []*vertex
	byRef    map[met]*vertex
	current  *vertex // the vertex whose content is being encoded
}

type vertex struct {
	met
	hash            uint64
	edges           []*vertex
	visited, finite bool
}

// Hash returns a hash of the content. The hash does not depend on which pointers and Go maps are
// shared, nor on the time zone names that release 0.2 did not save. Hash fails if a slice contains
// itself.
func (f *Frozen) Hash() (uint64, error) {
	g, h := &graph{byRef: map[met]*vertex{}}, fnv.New64a()
	e := &Encoder{to: h, copies: f.copies, graph: g}
	root := g.vertex(met{f.value, f.of, false})
	for i := 0; i < len(g.vertices) && e.err == nil; i++ {
		g.current, e.named, e.next = g.vertices[i], e.named[:0], 0
		h.Reset()
		g.current.write(e)
		e.flush()
		g.current.hash = h.Sum64()
	}
	if e.err != nil {
		return 0, e.err
	}
	if g.settle(root); root.finite {
		return root.hash, nil
	}
	cycles := g.cycles()
	return mix(root.hash, cycles), nil
}

func (g *graph) vertex(ref met) *vertex {
	v := g.byRef[ref]
	if v == nil {
		v = &vertex{met: ref}
		g.byRef[ref], g.vertices = v, append(g.vertices, v)
	}
	return v
}

// link adds an edge from the current vertex.
func (g *graph) link(to met) { g.current.edges = append(g.current.edges, g.vertex(to)) }

// settle computes the Merkle hash of v and of each vertex below v, and marks them as finite. It
// skips the vertices from which a cycle can be reached.
func (g *graph) settle(v *vertex) {
	if v.visited {
		return
	}
	v.visited = true
	finite := true
	for _, next := range v.edges {
		g.descend(func() { g.settle(next) })
		finite = finite && next.finite
	}
	if v.finite = finite; finite {
		v.hash = v.withEdges()
	}
}

// cycles hashes the vertices from which a cycle can be reached, and returns the sum of their
// distinct hashes. It must be called after settle.
func (g *graph) cycles() (sum uint64) {
	var open []*vertex
	for _, v := range g.vertices {
		if !v.finite {
			open = append(open, v)
		}
	}
	hashes := make([]uint64, len(open))
	for range cycleRounds {
		for i, v := range open {
			hashes[i] = v.withEdges()
		}
		for i, v := range open {
			v.hash = hashes[i]
		}
	}
	seen := map[uint64]bool{}
	for _, hash := range hashes {
		if !seen[hash] {
			seen[hash], sum = true, sum+hash
		}
	}
	return sum
}

func (v *vertex) withEdges() uint64 {
	hash := v.hash
	for _, next := range v.edges {
		hash = mix(hash, next.hash)
	}
	return hash
}

func mix(hash, n uint64) uint64 {
	const odd = 0x9e3779b97f4a7c15
	hash = (bits.RotateLeft64(hash*odd, 29) + n + 1) * odd
	return hash ^ hash>>32
}
