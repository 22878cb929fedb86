package persistent

import "hash/maphash"

// A lookup follows several pointers, and in a large map each of them misses the CPU's cache. Within
// one lookup the misses happen one after another. The misses of different lookups can overlap, if a
// short loop takes the same step for all the keys. Go has no prefetch instruction, so the loops
// read the memory, and return a sum that the caller must store, or the compiler would remove the
// reads.

// MaxPrefetched is the maximum number of keys in one call of Packed.Prefetch.
const MaxPrefetched = 32

const cacheLineBytes = 64

// Prefetch loads the pages of keys into the CPU's cache. It skips keys that are not in the index.
// Like Seek, it must not be called on a map that was forked.
func (m *Packed) Prefetch(keys [][]byte) (sum int) {
	x := m.index
	if x == nil {
		return 0
	}
	var hashes [MaxPrefetched]uint64
	var pages [MaxPrefetched]*page
	for i, k := range keys {
		hashes[i] = maphash.Bytes(indexSeed, k)
	}
	for _, hash := range hashes[:len(keys)] {
		sum += int(x.bucketOf(hash)[0])
	}
	found := pages[:0]
	for _, hash := range hashes[:len(keys)] {
		for _, slot := range x.bucketOf(hash) {
			if p := x.pageOf(slot, hash); p != nil {
				found = append(found, p)
				break
			}
		}
	}
	for _, p := range found {
		sum += len(p.records)
	}
	for _, p := range found {
		for at := 0; at < min(len(p.records), pageBytes); at += cacheLineBytes {
			sum += int(p.records[at])
		}
	}
	return sum
}
