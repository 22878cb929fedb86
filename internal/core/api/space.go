package api

// Space is how much room a node's disk has for its log. That of a cluster is what a majority has.
type Space uint8

// It decides which requests are taken. Entries under way, elections and changes of members go on in
// any case. Levels between the first two take requests up to Largest.
const (
	SpaceEnough Space = 0
	SpaceLow    Space = 5 // requests that give room back are taken, no others
	SpaceNone   Space = 6 // no requests are
)

// MaxRequestBytes is the most that a request may have.
const MaxRequestBytes = 24 << 20

// PutBackSlack is enough for the name and the details of one item; see node.Attempt.PutsBack.
const PutBackSlack = 4 << 10

// spaceSlack is what the log adds to a request, at most.
const spaceSlack = 64 << 10

// SpaceFor returns the space of a disk whose log can take so many bytes at once. Small requests are
// taken in any case: their size does not decide.
func SpaceFor(bytes int64) Space {
	s := SpaceEnough
	for s < SpaceLow-1 && int64(s.Largest())+spaceSlack > bytes {
		s++
	}
	return s
}

// Largest returns how many bytes a request may have, unless space is low.
func (s Space) Largest() int { return MaxRequestBytes >> s }
