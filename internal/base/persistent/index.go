package persistent

import "hash/maphash"

// index is a hash table from the keys of a Packed to their pages. It spares Seek the descent
// through the tree, in which most steps miss the CPU's cache.
//
// The index is a cache, and not a part of the map's content. A slot of a bucket may be out of date,
// or belong to another key. But the field pages holds only pages of the newest fork, so a record
// that is found in one of them is the right one. If none is found, Seek searches the tree and fills
// a slot.
//
// All forks of a map share one index, and only the newest fork uses it. A page stores a single
// number, its position in the field pages. So a map resizes its index in place instead of creating
// a second index: that would renumber the pages, and a rollback to an older fork would find wrong
// numbers for the first index.
type index struct {
	buckets []bucket
	pages   []*page  // indexed by page.number; the number 0 is not used
	free    []uint32 // page numbers that can be reused
	epoch   uint64   // the epoch of the map's newest fork

	// recent has the numbers of all pages whose epoch is above recentAfter. A rollback uses it to find
	// the pages that it must drop.
	recent      []uint32
	recentAfter uint64
}

// bucket holds the slots of the keys that hash to it, the newest first. A slot holds the number of
// a page in its high bits, and checkBits more bits of the key's hash in its low bits.
type bucket [8]uint32

const (
	checkBits = 8
	checkMask = 1<<checkBits - 1
	maxPages  = 1 << (32 - checkBits)

	// An index is sized for keysPerBucket keys in each bucket, and is rebuilt when the average falls
	// below minKeysPerBucket or exceeds maxKeysPerBucket. So it takes 6 to 16 bytes for each key, and
	// its buckets at most 64 MiB.
	minKeysPerBucket, keysPerBucket, maxKeysPerBucket = 2, 3, 5
	maxBuckets                                        = 2 << 20

	minIndexedKeys = 64
	maxRecent      = 1024
)

// indexSeed is the random seed for hashing keys. It differs between processes, which affects only
// the speed of lookups and not their results.
var indexSeed = maphash.MakeSeed()

// fit resizes and empties the index, unless its size already suits the given number of keys.
func (x *index) fit(keys int) {
	keys = min(max(keys, minIndexedKeys), maxBuckets*keysPerBucket)
	if n := len(x.buckets); keys < n*minKeysPerBucket || keys > n*maxKeysPerBucket {
		x.buckets = make([]bucket, (keys+keysPerBucket-1)/keysPerBucket)
		x.dropPages()
	}
}

func (x *index) dropPages() {
	x.pages, x.free = make([]*page, 1), nil
	x.resetRecent(0)
}

func (x *index) bucketOf(hash uint64) *bucket {
	return &x.buckets[hash>>32*uint64(len(x.buckets))>>32]
}

// pageOf returns the page that slot refers to, or nil if the slot's check bits do not match hash.
func (x *index) pageOf(slot uint32, hash uint64) *page {
	if number := int(slot >> checkBits); byte(slot) == byte(hash) && number < len(x.pages) {
		return x.pages[number]
	}
	return nil
}

// find returns the page of a key and where its record is, or nil if the index does not have it.
func (x *index) find(k string, hash uint64) (*page, extent) {
	for _, slot := range x.bucketOf(hash) {
		if p := x.pageOf(slot, hash); p != nil {
			if record := p.locate(k); record.at < record.end {
				return p, record
			}
		}
	}
	return nil, extent{}
}

// add records that the key with the given hash is in page p. The new slot evicts the oldest slot of
// the key's bucket.
func (x *index) add(hash uint64, p *page) {
	if !x.has(p) {
		switch last := len(x.free) - 1; {
		case last >= 0:
			p.number, x.free = x.free[last], x.free[:last]
		case len(x.pages) < maxPages:
			p.number, x.pages = uint32(len(x.pages)), append(x.pages, nil)
		default:
			return
		}
		x.set(p)
	}
	b := x.bucketOf(hash)
	copy(b[1:], b[:])
	b[0] = p.number<<checkBits | uint32(hash&checkMask)
}

// has reports whether the index holds the page p at p.number. x may be nil.
func (x *index) has(p *page) bool {
	return x != nil && int(p.number) < len(x.pages) && x.pages[p.number] == p
}

func (x *index) set(p *page) {
	x.pages[p.number] = p
	if p.epoch > x.recentAfter {
		if x.recent = append(x.recent, p.number); len(x.recent) == maxRecent {
			x.resetRecent(x.epoch)
		}
	}
}

// resetRecent empties x.recent, which from now on lists the pages whose epoch is above the given
// one. The index must not yet hold any page with such an epoch.
func (x *index) resetRecent(epoch uint64) { x.recent, x.recentAfter = x.recent[:0], epoch }

// replace puts p, a copy of the page old, into the index under old's number. The slots that
// referred to old then refer to p.
func (x *index) replace(old, p *page) {
	if x.has(old) {
		p.number = old.number
		x.set(p)
	}
}

// remove forgets a page that has left the map.
func (x *index) remove(p *page) {
	if x.has(p) {
		x.pages[p.number], x.free = nil, append(x.free, p.number)
	}
}

// fork records that the map with the given epoch is being forked. If that map is not the newest
// fork, the caller is rolling back to it. The index then drops the pages of the newer, abandoned
// forks, so that it holds only pages of the map being forked.
func (x *index) fork(epoch uint64) {
	switch {
	case epoch == x.epoch:
		if len(x.recent) >= maxRecent/2 { // so that recent does not fill up before a rollback
			x.resetRecent(epoch)
		}
	case epoch < x.recentAfter:
		x.dropPages()
	default:
		for _, number := range x.recent {
			if p := x.pages[number]; p != nil && p.epoch > epoch {
				x.remove(p)
			}
		}
		x.resetRecent(epoch)
	}
	x.epoch = epoch + 1
}
