package api

import (
	"iter"

	"github.com/drystone-store/drystone/internal/base/codec"
)

// The command of a CommandList request is a list of commands, and its reply is the list of their
// replies. A list is a sequence of byte strings, each after its length as a varint.

// MaxListReplyBytes bounds the encoded replies of a CommandList. If they are longer, all commands
// are executed nevertheless, and the request's reply is empty. This constant decides what an entry
// does: changing it needs a cluster version.
const MaxListReplyBytes = 32 << 20

// EncodeList returns the encoding of a list.
func EncodeList(items [][]byte) []byte {
	size := 0
	for _, item := range items {
		size += len(item) + 2 // 2 bytes hold the varint length of an item below 16 KiB
	}
	list := make([]byte, 0, size)
	for _, item := range items {
		list = codec.AppendBytes(list, item)
	}
	return list
}

// ListItems yields the items of an encoded list, which alias it. It stops at a malformed item.
func ListItems(list []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for d := codec.NewDecoder(list); d.Len() > 0; {
			item := d.Bytes()
			if d.Err() != nil || !yield(item) {
				return
			}
		}
	}
}

// CountList returns the number of items in an encoded list, or 0 if the list is malformed.
func CountList(list []byte) (count int) {
	for d := codec.NewDecoder(list); d.Len() > 0; count++ {
		d.Bytes()
		if d.Err() != nil {
			return 0
		}
	}
	return count
}

// AllInList reports whether f is true for every item of an encoded list.
func AllInList(list []byte, f func(item []byte) bool) bool {
	for item := range ListItems(list) {
		if !f(item) {
			return false
		}
	}
	return true
}
