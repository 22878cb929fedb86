package web

import (
	"strconv"
	"strings"
)

// headerValues allocates all values of a response's header from two blocks of memory, one for the
// slices and one for the strings. Otherwise each value would take two allocations. The blocks are
// not reused, because a caller in this process reads the header after the handler has returned.
type headerValues struct {
	lists []string
	text  strings.Builder
}

// These are the sizes of the two blocks in headerValues, in values and in bytes. They fit the
// header of any usual response.
const (
	headerLists = 5
	headerText  = 48
)

// single returns a header value that consists of s.
func (v *headerValues) single(s string) []string {
	if len(v.lists) == 0 {
		v.lists = make([]string, headerLists)
	}
	list := v.lists[:1:1]
	list[0], v.lists = s, v.lists[1:]
	return list
}

// copyOf returns a header value that consists of a copy of b.
func (v *headerValues) copyOf(b []byte) []string {
	start := v.text.Len()
	if start == 0 {
		v.text.Grow(headerText)
	}
	v.text.Write(b)
	return v.single(v.text.String()[start:])
}

// SetHeader sets a header of the response to a copy of value. It does not canonicalize the name.
func (x *Exchange) SetHeader(name string, value []byte) {
	x.w.Header()[name] = x.headerValues.copyOf(value)
}

// SetNumber is like SetHeader for a decimal number.
func (x *Exchange) SetNumber(name string, n uint64) {
	var digits [20]byte
	x.SetHeader(name, strconv.AppendUint(digits[:0], n, 10))
}
