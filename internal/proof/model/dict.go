package model

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Dict is a hash, a set, a sorted set or a stream; see keyspace.Dict.
type Dict struct {
	Type     keyspace.Type
	Members  []Member // in the order of their ranks
	Head     string
	Expires  uint64
	Revision uint64 // the op of its last change
	// Tree is true if the Dict has grown too large for the packed form, so that the store keeps it as
	// a tree.
	Tree bool

	Groups map[string]Group // a stream's consumer groups; not counted in Bytes
}

// Member is a member of a Dict.
type Member struct{ Name, Value string }

// rank returns the rank of a member, or -1.
func (d *Dict) rank(member string) int {
	return slices.IndexFunc(d.Members, func(m Member) bool { return m.Name == member })
}

func (d *Dict) set(member, value string) {
	if i := d.rank(member); i >= 0 {
		d.Members[i].Value = value
	} else {
		d.Members = append(d.Members, Member{member, value})
	}
	packed, _ := d.sizes()
	d.Tree = d.Tree || len(d.Members) > keyspace.MaxPackedMembers || packed > keyspace.MaxPackedBytes
	slices.SortStableFunc(d.Members, d.compare)
}

func (d *Dict) compare(a, b Member) int {
	switch byName := cmp.Compare(a.Name, b.Name); {
	case d.Type == keyspace.Stream:
		return byName
	case d.Type == keyspace.SortedSet:
		return cmp.Or(cmp.Compare(a.Value, b.Value), byName)
	case d.Tree:
		return byCursor(a, b)
	case d.Type == keyspace.Set:
		return cmp.Or(len(a.Name)-len(b.Name), byName)
	}
	return 0
}

func byCursor(a, b Member) int {
	return cmp.Compare(keyspace.CursorOf(a.Name), keyspace.CursorOf(b.Name))
}

func (d *Dict) delete(member string) bool {
	i := d.rank(member)
	if i >= 0 {
		d.Members = slices.Delete(d.Members, i, i+1)
	}
	return i >= 0
}

func (d *Dict) deleteRange(rank, count int) {
	d.Members = slices.Delete(d.Members, rank, rank+count)
	d.Tree = d.Tree && len(d.Members) > 0
}

// sizes returns the bytes that the store needs for the members. A small Dict packs them into its
// own table row (inRow), and its inTree is 0. A large Dict keeps them in a separate tree (inTree).
func (d *Dict) sizes() (inRow, inTree int) {
	for _, m := range d.Members {
		inRow += len(codec.AppendString(codec.AppendString(nil, m.Name), m.Value))
		if inTree += 80 + len(m.Name) + len(m.Value); d.Type == keyspace.SortedSet {
			inTree += 32 + len(m.Name)
		}
	}
	if d.Tree {
		return 8, 256 + inTree
	}
	return inRow, 0
}

// Bytes returns the bytes that the Dict counts towards the quota. It excludes the Dict's name, and
// the separate row in which the store records its expiry time.
func (d *Dict) Bytes() int {
	inRow, inTree := d.sizes()
	head := codec.AppendString(nil, d.Head)
	for _, n := range []uint64{d.Revision, d.Expires, uint64(len(d.Members)), uint64(inTree)} {
		head = binary.AppendUvarint(head, n)
	}
	return 16 + len(head) + inRow + inTree
}

// dict returns a copy of the Dict with that name, or an empty Dict if the name is unused. ok is
// false if the name has another type.
func (r redisRules) dict(of keyspace.Type, name string) (_ *Dict, ok bool) {
	if d, is := r.get(name).(*Dict); is && d.Type == of {
		d = new(*d)
		d.Members = slices.Clone(d.Members)
		return d, true
	}
	return &Dict{Type: of}, r.get(name) == nil
}

// dictToChange is like dict, for a write that may create the object. ok is also false if the name
// is a stack that has only reserved or delayed items.
func (r redisRules) dictToChange(of keyspace.Type, name string) (_ *Dict, ok bool) {
	d, ok := r.dict(of, name)
	return d, ok && !r.isInUse(name)
}

// save stores d under the name. If d is empty and is not a stream, it deletes the name instead.
func (r redisRules) save(name string, d *Dict) {
	if d.Revision = r.ctx.Op; len(d.Members) > 0 || d.Type == keyspace.Stream {
		r.put(name, d)
	} else if r.get(name) != nil {
		r.put(name, nil)
	}
}

// Members returns the number of members that a Dict had after an entry, or 0 if there was none.
func (s *Store) Members(index uint64, name string) uint64 {
	if d, is := s.things.At(index, name).(*Dict); is {
		return uint64(len(d.Members))
	}
	return 0
}
