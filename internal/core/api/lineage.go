package api

// bootBits is the part of a boot number that counts a node's data directories and starts.
const bootBits = 46

// FirstBoot returns the number from which the nodes of a cluster count their boots: 0 unless it was
// restored, and otherwise a prefix that its lineage (Entry.Lineage) determines. So the request IDs
// that its nodes give differ from those of the old cluster, although the nodes have the same IDs.
func FirstBoot(lineage uint64) uint64 {
	if lineage == 0 {
		return 0
	}
	return (1 + lineage%(1<<(63-bootBits)-1)) << bootBits
}

// IsOldBoot reports whether a boot number is not of the restored cluster with this lineage.
func IsOldBoot(boot, lineage uint64) bool {
	return lineage != 0 && boot>>bootBits != FirstBoot(lineage)>>bootBits
}
