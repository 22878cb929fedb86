package keyspace

// deletions maps row numbers up to maxDeletionRow to values, such as the op of a bucket's last
// deletion (changeops.go). It is written often: a single job deletes a dozen names. So it is a
// radix tree, which finds a row without a search. To fork it, copy the struct and raise the
// generation of the copy that will change.
type deletions struct {
	branches   [maxDeletionRow/(radix*radix) + 1]*deletionBranch
	length     int
	generation uint64 // nodes of this generation may be changed in place
	epoch      uint64 // see undoLog
}

const radix = 64

type deletionBranch struct {
	generation uint64
	leaves     [radix]*deletionLeaf
}

type deletionLeaf struct {
	generation uint64
	present    uint64 // bit i is set if values[i] is in use
	values     [radix]uint64
}

func (d *deletions) leafOf(row uint64) *deletionLeaf {
	if b := d.branches[row/(radix*radix)]; b != nil {
		return b.leaves[row/radix%radix]
	}
	return nil
}

// get returns the value of a row, or 0.
func (d *deletions) get(row uint64) uint64 {
	if leaf := d.leafOf(row); leaf != nil {
		return leaf.values[row%radix]
	}
	return 0
}

// all yields the rows with their values, in order.
func (d *deletions) all(yield func(row, value uint64) bool) {
	for first := uint64(0); first <= maxDeletionRow; first += radix {
		for i, leaf := uint64(0), d.leafOf(first); leaf != nil && i < radix; i++ {
			if leaf.present>>i&1 != 0 && !yield(first+i, leaf.values[i]) {
				return
			}
		}
	}
}

// ownLeaf returns the leaf of a row for writing. It first copies nodes that a fork may share.
func (d *deletions) ownLeaf(row uint64) *deletionLeaf {
	b := &d.branches[row/(radix*radix)]
	if *b == nil || (*b).generation != d.generation {
		*b = copyOrNew(*b)
		(*b).generation = d.generation
	}
	leaf := &(*b).leaves[row/radix%radix]
	if *leaf == nil || (*leaf).generation != d.generation {
		*leaf = copyOrNew(*leaf)
		(*leaf).generation = d.generation
	}
	return *leaf
}

func copyOrNew[T any](p *T) *T {
	if p == nil {
		return new(T)
	}
	return new(*p)
}

// swap sets a row, and returns the value that it had, and whether it had one.
func (d *deletions) swap(u *undoLog, row, value uint64) (old uint64, found bool) {
	if u.isFull() && u.needs(d.epoch) {
		before := *d
		u.add(d.epoch, 0, func(*undoRecord) { *d = before })
		d.generation, d.epoch = d.generation+1, u.epoch
	}
	leaf, i, revert := d.ownLeaf(row), row%radix, restoreDeletion
	if old, found = leaf.values[i], leaf.present>>i&1 != 0; !found {
		leaf.present, d.length, revert = leaf.present|1<<i, d.length+1, dropDeletion
	}
	if leaf.values[i] = value; u.needs(d.epoch) {
		r := u.add(d.epoch, 0, revert)
		r.target, r.a, r.b = d, row, old
	}
	return old, found
}

func restoreDeletion(r *undoRecord) { r.target.(*deletions).ownLeaf(r.a).values[r.a%radix] = r.b }

func dropDeletion(r *undoRecord) {
	restoreDeletion(r)
	d := r.target.(*deletions)
	d.ownLeaf(r.a).present &^= 1 << (r.a % radix)
	d.length--
}
