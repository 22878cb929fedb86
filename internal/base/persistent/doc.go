// Package persistent has the containers of the replicated state: the ordered maps Map and Packed, a
// Deque and an Arena. All can be copied in constant time. So a snapshot is written by another
// goroutine while the state changes.
//
// Packed also has a hash index, which makes most lookups take constant time (index.go).
//
// Fork returns a copy that can be changed. After that, the original may only be read, by any number
// of goroutines. The two share memory, and the copy replaces the parts that it changes. Values are
// shared too: before you change one through a pointer, copy it.
package persistent

// assert panics with msg unless ok.
func assert(ok bool, msg string) {
	if !ok {
		panic("persistent: " + msg)
	}
}
