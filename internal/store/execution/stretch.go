package execution

// Whatever was stored must be deliverable, but a stream entry or an item can be larger than the
// limit on a reply: an entry has many values, and the settings may have been lowered since. So from
// cluster version api.DeliverySince on, the limit stretches to the largest element of the reply
// plus Headroom. A reply therefore holds one element of any size, and never two oversized ones.

// Headroom is the space that a stretched reply has besides its largest element. Changing it needs a
// cluster version.
const Headroom = 1 << 20

// AllowStretch lets the reply stretch beyond a limit, of which Room is the unused part. SetLimits
// and BeginInScript forbid it again.
func (b *Budget) AllowStretch(limit int) { b.replyLimit = limit }

// Stretches reports whether the reply may stretch. If not, a request that reaches its limit is
// usually run again with a higher one.
func (b *Budget) Stretches() bool { return b.replyLimit > 0 }

// Stretch raises the limit, if that is allowed and an element of this size needs it.
func (b *Budget) Stretch(bytes int) {
	if !b.Stretches() {
		return
	}
	b.largest = max(b.largest, bytes)
	if more := bytes + Headroom - b.replyLimit; more > 0 {
		b.replyLimit += more
		b.room += more
	}
}

// Largest returns the size of the largest element for which Stretch was called.
func (b *Budget) Largest() int { return b.largest }

// SpareRoom returns the room for elements that a command is free to leave out. It leaves Headroom
// for the rest of a MULTI. In a script it also leaves half of the memory.
func (b *Budget) SpareRoom() int {
	if b.InScript {
		return min(b.room-Headroom, b.Scripts.maxBytes/2-b.returned)
	}
	return b.room - Headroom
}
