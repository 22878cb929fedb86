package keyspace

import (
	"iter"
	"strings"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
)

// weighed is a value of a groupTree.
type weighed interface {
	// weight returns what the value adds to the tree's size and hash. The result must stay the same
	// for as long as the value is in the tree.
	weight(key string) (bytes, hash uint64)
}

// groupTree is an ordered map for the state of consumer groups. It maintains its size and hash, and
// is forked and rolled back like a dictTree. Its values may point to other groupTrees. A nil tree
// is empty. treeWith and treeWithout return the tree that the caller must use from then on.
type groupTree[V weighed] struct {
	rows        btree.Map[string, V]
	epoch       uint64 // see undoLog
	bytes, hash uint64
}

func treeLen[V weighed](t *groupTree[V]) int {
	if t == nil {
		return 0
	}
	return btree.Len(&t.rows)
}

func treeSums[V weighed](t *groupTree[V]) (bytes, hash uint64) {
	if t == nil {
		return 0, 0
	}
	return t.bytes, t.hash
}

func treeGet[V weighed](t *groupTree[V], key string) (v V, found bool) {
	if t == nil {
		return v, false
	}
	return btree.Get(&t.rows, key)
}

func treeFrom[V weighed](t *groupTree[V], key string) iter.Seq2[string, V] {
	return func(yield func(string, V) bool) {
		if t != nil {
			btree.From(&t.rows, key)(yield)
		}
	}
}

func treeOwn[V weighed](t *groupTree[V], u *undoLog) *groupTree[V] {
	if t == nil {
		return &groupTree[V]{epoch: u.epoch}
	} else if t.epoch < u.frozenAt || u.isFull() && u.needs(t.epoch) {
		return &groupTree[V]{btree.Fork(&t.rows), u.epoch, t.bytes, t.hash}
	}
	return t
}

// treeWith sets a key, and returns the tree to use from then on. It stores key without copying it.
func treeWith[V weighed](t *groupTree[V], u *undoLog, key string, v V) *groupTree[V] {
	t = treeOwn(t, u)
	old, found := treePut(t, key, v)
	treeRecord(t, u, key, old, found)
	return t
}

// treeWithout deletes a key.
func treeWithout[V weighed](t *groupTree[V], u *undoLog, key string) *groupTree[V] {
	t = treeOwn(t, u)
	old, found := treeTake(t, key)
	if treeRecord(t, u, key, old, found); treeLen(t) == 0 {
		return nil
	}
	return t
}

func treePut[V weighed](t *groupTree[V], key string, v V) (old V, found bool) {
	if !btree.Append(&t.rows, key, v) {
		old, found = btree.Swap(&t.rows, key, v)
	}
	if treeCount(t, key, v, 1); found {
		treeCount(t, key, old, -1)
	}
	return old, found
}

func treeTake[V weighed](t *groupTree[V], key string) (old V, found bool) {
	if old, found = btree.Take(&t.rows, key); found {
		treeCount(t, key, old, -1)
	}
	return old, found
}

func treeCount[V weighed](t *groupTree[V], key string, v V, times int) {
	bytes, hash := v.weight(key)
	t.bytes, t.hash = t.bytes+uint64(times)*bytes, t.hash+uint64(times)*hash
}

func treeRecord[V weighed](t *groupTree[V], u *undoLog, key string, old V, found bool) {
	if !u.needs(t.epoch) {
		return
	}
	u.add(t.epoch, undoRecordBytes+len(key), func(*undoRecord) {
		if found {
			treePut(t, strings.Clone(key), old)
		} else {
			treeTake(t, key)
		}
	})
}
