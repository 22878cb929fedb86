package members

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
)

// A data directory may be copied before it belongs to a cluster, as part of a machine image. If the
// copies presented the same incarnation, the cluster would count them as one member, which could
// then vote twice. So a process without a cluster presents an incarnation of its own, derived from
// the stored one:
//
//	stem (8 bytes)         equal for all starts of a directory and of its copies
//	counter (4 bytes)      higher at each start
//	random part (4 bytes)  different for copies that have been started equally often
//
// A node that crashes in the middle of its join therefore returns under another incarnation. The
// stem lets the leader recognize the admission of the earlier start, and give that admission to the
// later start. The counter keeps a delayed request of the earlier start from taking it back.

const stemDigits = 16

// NewIncarnation returns the incarnation that an empty directory stores. Its first half is the
// stem, which all starts of the directory share, and its second half is zero.
func NewIncarnation(stem uint64) string { return fmt.Sprintf("%016x%016x", stem, 0) }

// IsStem reports whether an incarnation has only a stem, followed by zeros, as NewIncarnation makes
// it. An incarnation from release 0.6 or earlier does not, because all its digits are random.
func IsStem(incarnation string) bool {
	return len(strings.TrimRight(incarnation, "0")) <= stemDigits
}

// Derive returns an incarnation with the stem of stored, and a counter that is higher by steps.
func Derive(stored string, steps uint64, random uint32) string {
	b, err := hex.DecodeString(stored)
	assert(err == nil && len(b) == incarnationBytes, "an invalid incarnation")
	counter := b[stemDigits/2:]
	binary.BigEndian.PutUint32(counter, binary.BigEndian.Uint32(counter)+uint32(steps))
	binary.BigEndian.PutUint32(counter[4:], random)
	return hex.EncodeToString(b)
}

// Supersedes reports whether two incarnations have the same stem, and the first comes from a later
// start than the second.
func Supersedes(later, earlier string) bool {
	return len(later) > stemDigits && len(earlier) > stemDigits &&
		later[:stemDigits] == earlier[:stemDigits] && later > earlier
}
