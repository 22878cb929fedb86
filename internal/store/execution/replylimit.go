package execution

import "github.com/drystone-store/drystone/internal/store/keyspace"

// Room returns how many more bytes the reply may have.
func (b *Budget) Room() int { return b.replyBytesLeft }

// ResetRoom gives the next operation of an HTTP transaction the full limit on its reply.
func (b *Budget) ResetRoom() { b.replyBytesLeft = MaxReplyBytes }

// Fits reports whether a value fits into an HTTP reply, and counts its bytes if so. The first value
// always fits. A value that does not fit is left for the client's next request.
func (x *Execution) Fits(bytes, earlierValues int) bool {
	if earlierValues > 0 && (bytes > x.replyBytesLeft || x.Overdrawn(MaxReplyBytes-x.replyBytesLeft)) {
		return false
	}
	x.replyBytesLeft -= bytes
	return true
}

// chargeReplyElement charges for one element of a Redis reply, and reports whether it fits.
func (x *Execution) chargeReplyElement(bytes int) bool {
	if x.Stream != nil {
		return true
	}
	bytes += keyspace.TouchCost
	x.Stretch(bytes)
	if bytes > x.replyBytesLeft {
		return false
	}
	x.replyBytesLeft -= bytes
	x.returnedBytes += bytes
	if !x.InScript { // the interpreter charges a script for the replies to its commands
		x.steps += returnSteps + bytes/CostPerStep
	}
	if x.Overdrawn(x.returnedBytes) {
		// Add the reply's bytes to the cost, so that the store also sees that the allowance is exceeded.
		// The command is then refused, and retried with a higher allowance.
		x.Cost += x.returnedBytes
		return false
	}
	return true
}

// Emit adds an element to the reply of a read, and reports whether the read may go on. The elements
// are in x.Values, so only one reply can be built at a time.
func (x *Execution) Emit(r *Reply, element string) bool { return x.EmitJoined(r, "", element) }

// EmitJoined emits the concatenation of head and tail as one element.
func (x *Execution) EmitJoined(r *Reply, head, tail string) bool {
	if x.Stream != nil {
		return x.Stream.Each([]byte(head + tail))
	}
	if !x.chargeReplyElement(len(head) + len(tail)) {
		return false
	}
	if len(r.Values) == 0 {
		x.Values.Reset()
	}
	x.Values.addJoined(head, tail)
	r.Values = x.Values.All
	return true
}

// Headroom is the space, in bytes, that a reply has besides one oversized element. Raising the
// reply's limit to fit such an element is called stretching. Changing Headroom needs a cluster
// version.
//
// All stored data must be readable, but a stream entry or an item can exceed the limit on a reply:
// an entry has many values, and the settings may have been lowered since the write. So the limit
// stretches to the reply's largest element plus Headroom. A reply therefore holds one element of
// any size, but never two oversized elements.
const Headroom = 1 << 20

// AllowStretch lets the reply exceed replyLimit for one oversized element (see Headroom), until the
// next call of SetLimits or BeginInScript. replyLimit must be at least Headroom. It must also be
// the limit in force, so that Room returns its unused part.
func (b *Budget) AllowStretch(replyLimit int) {
	b.limit.unstretchedReply = replyLimit
	b.largestElement = 0
}

// MayStretch reports whether the reply's limit may grow for an oversized element (see Headroom). If
// not, a request whose reply is too large is usually retried with a higher limit.
func (b *Budget) MayStretch() bool { return b.limit.unstretchedReply > 0 }

// Stretch raises the limit on the reply, if that is allowed and an element of this size needs it.
func (b *Budget) Stretch(bytes int) {
	if !b.MayStretch() || bytes <= b.largestElement {
		return
	}
	currentLimit := max(b.limit.unstretchedReply, b.largestElement+Headroom)
	b.replyBytesLeft += max(bytes+Headroom-currentLimit, 0)
	b.largestElement = bytes
}

// LargestElement returns the size of the reply's largest element so far. The size is tracked only
// if MayStretch is true.
func (b *Budget) LargestElement() int { return b.largestElement }

// SpareRoom returns the bytes available for elements that the reply may omit, such as further
// entries of a read with COUNT. It leaves Headroom bytes for the rest of a MULTI. In a script it
// also leaves half of the script's memory free.
func (b *Budget) SpareRoom() int {
	spare := b.replyBytesLeft - Headroom
	if b.InScript {
		return min(spare, b.limit.scriptMemory/2-b.returnedBytes)
	}
	return spare
}
