// Package persistent and the packages below it have the containers of the replicated state: the
// ordered maps Packed and btree.Map, and deque.Deque. All can be copied in constant time. So a
// snapshot is written by another goroutine while the state changes.
//
// Packed also has a hash index, which makes most lookups take constant time (index.go).
//
// Fork returns a copy that can be changed. After that, the original may only be read, by any number
// of goroutines. The two share memory, and the copy replaces the parts that it changes. Values are
// shared too: before you change one through a pointer, copy it.
//
// The generic containers have functions, like package slices, and no methods. The compiler builds
// all methods of a generic type again in every package that can reach the type, even through
// unexported fields: several seconds for each importer of the keyspace. It builds a function only
// where it is called.
package persistent
