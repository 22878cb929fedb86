package keyspace

import "iter"

// collection holds all objects of one type. Its methods do not look at deadlines.
type collection interface {
	// init prepares a new collection. Its base is already set.
	init()
	// shared returns the part that all collections have.
	shared() *base
	// traits returns the properties that all objects of the type share.
	traits() traits

	// find fills in an empty Object, and reports whether the name exists.
	find(name string, o *Object) bool
	// from yields the objects in the order of their names, from a name on.
	from(name string) iter.Seq[Object]
	// count returns the number of objects, and how many of them are not Object.Empty.
	count() (all, filled int)

	// The next four methods are never called for a permanent type. A name passed as name or from must
	// exist.

	remove(e *Editor, name string, why Event)
	// rename changes an object's name to to.Name, and replaces any object that has that name. The
	// object keeps its deadline.
	rename(e *Editor, from string, to Object)
	setDeadline(e *Editor, name string, expires uint64)
	// clear removes all objects in constant time. The caller clears the base and the deadlines.
	clear()

	// fork makes later changes copy-on-write, so that they do not affect a copy of the collection that
	// was made before the call. That copy may only be read.
	fork()
	// freeze makes a copy of the collection safe to read on another goroutine. The copy must have been
	// made before the original called fork.
	freeze()
	// format returns the lowest format of a snapshot that can hold the collection.
	format() byte
}

type traits struct {
	of        Type
	permanent bool // its objects are never changed or deleted
	watchable bool // HTTP's watchers receive the changes of its objects
}

// base is the part that all collections have.
type base struct {
	sums
	anchors anchors
	undo    *undoLog
}

type sums struct {
	bytes    uint64 // the collection's share of Databases.Bytes, not counting its deadlines
	overhead uint64 // the part of bytes that is not payload; see quota.go
	hash     uint64 // the sum of the objects' hashes
}

func (b *base) shared() *base { return b }

// Object describes the object that has a name. If there is no such object, all fields but Name are
// zero. The fields are valid until the next change.
type Object struct {
	Name    string
	Type    Type
	Expires uint64 // its deadline (see LogTimeOf); 0: never
	Size    uint64 // the length of its value, or the number of its items
	Bytes   uint64 // roughly its share of Databases.Bytes

	Empty     bool // it is a container without items, which Redis treats as absent
	Permanent bool // it is never changed or deleted
	// IsNative is set for a Key of database 0 that an HTTP operation or an import has written since
	// the key was created. A Redis command that changes or renames the key keeps the mark.
	IsNative bool
	// CopyBytes is how many bytes are copied if the object's name or deadline changes.
	CopyBytes int

	Value    []byte // set only for a Key or a Decision
	Revision uint64 // the op that last changed a Key
	Index    uint64 // the log index at which a Decision was made
	List     *List  // set only for a Stack

	changedAt uint64     // the op of its last change
	in        collection // its collection; nil if the object does not exist
}
