package impure

import (
	"maps"
	"slices"
)

func (s *state) loops() (count int) {
	for range s.names { // impure
	}
	for range s.all() { // impure
	}
	for range maps.Keys(s.names) { // impure
	}
	for range slices.Sorted(maps.Keys(s.names)) {
	}
	for range slices.Collect(maps.Keys(s.names)) { // impure
	}
	for range s.list {
	}
	// Any order will do: the loop only counts.
	for range s.names {
		count++
	}
	go s.all() // impure
	return count
}

func generic[M ~map[string]bool](m M) {
	for range m { // impure
	}
}
