package keyspace

import "github.com/drystone-store/drystone/internal/base/codec"

// scratch is the memory of the packed Dicts that one operation uses. The next operation reuses it,
// while it is still in the CPU's cache.
type scratch struct {
	chunk   []byte
	strings codec.Strings // the memory of the strings that Dicts return
}

// ReleaseDicts invalidates all Dicts that the editor has returned, so that their memory can be
// reused. The strings that they have returned stay valid.
func (e *Editor) ReleaseDicts() { e.scratch.chunk = e.scratch.chunk[:0] }

// copyOf returns a copy of b with spare capacity.
func (s *scratch) copyOf(b []byte, spare int) []byte {
	size := len(b) + spare
	if cap(s.chunk)-len(s.chunk) < size {
		s.chunk = make([]byte, 0, 4*MaxPackedBytes)
	}
	start := len(s.chunk)
	s.chunk = s.chunk[:start+size]
	return append(s.chunk[start:start:start+size], b...)
}
