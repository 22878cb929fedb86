package api

// bootBits is the number of low bits in a boot number, which count a node's data directories and
// starts. The bits above them identify a restored cluster; see FirstBoot.
const bootBits = 46

// FirstBoot returns the number from which the nodes of a cluster count their boots. It is 0 unless
// the cluster was restored. In a restored cluster, the lineage (Entry.Lineage) determines its high
// bits. So the request IDs that the nodes assign differ from the old cluster's request IDs,
// although the nodes have the same IDs.
func FirstBoot(lineage uint64) uint64 {
	if lineage == 0 {
		return 0
	}
	return (1 + lineage%(1<<(63-bootBits)-1)) << bootBits
}

// IsOldBoot reports whether a boot number belongs to an older cluster than the restored cluster
// with this lineage. It returns false if lineage is 0, which means that the cluster was not
// restored.
func IsOldBoot(boot, lineage uint64) bool {
	return lineage != 0 && boot>>bootBits != FirstBoot(lineage)>>bootBits
}
