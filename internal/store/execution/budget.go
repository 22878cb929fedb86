package execution

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Budget bounds what one command may cost and return. There are two ways to stay within it:
//
//   - An operation of HTTP goes ahead, and stops early where Fits or Overdrawn say so. If it ends
//     overdrawn, the store rolls it back.
//   - An operation of Redis may be one step of many, which must go on without it. So it asks Spend,
//     MayCopy and MayReturn before it changes anything. These need the limits of SetLimits.
//
// From cluster version api.RefusalsSince on, those limits are only a floor for a write, which may
// go on while it has steps left: see RaiseLimits.
type Budget struct {
	allowance int // of Cost; see statemachine.Context.Allowance
	room      int // for more values in the reply; below 0 when the first ones took more

	replyLimit, largest int // see stretch.go

	maxCost  int
	copies   int // see costPerCopy
	members  int // see MayTouch
	returned int // the bytes that MayReturn has admitted

	touched                   int // members
	extraSteps, maxExtraSteps int // see MayWork
	maxSteps                  int // see RaiseLimits; 0 without it
	memory                    int // that MayAllocate can still admit
	// OutOfMemory is set if MayCopy or MayAllocate has failed for lack of memory.
	OutOfMemory bool
	// Walking makes Spend count steps as for an operation that walks the names.
	Walking bool
	// InScript is set for the operations of a script.
	InScript bool
	// InTransaction is set for the steps of a MULTI.
	InTransaction bool
	// Whole forbids a pop to take fewer items than it would in Redis.
	Whole bool

	Requeued int // the bytes of the items that the command has requeued
	Scripts  Scripts
	// MoveCost is added for each item that an edit of a list moves. It is 0 outside scripts.
	MoveCost int

	// Stream replaces all limits, for a read that runs beside the log. It may be nil.
	Stream *Stream
}

// Stream receives the reply of a read piece by piece.
type Stream struct {
	Each    func(element []byte) bool // reports whether the read may go on
	Stopped func() bool               // reports whether the reader has left
}

// costPerCopy is the ratio of the limit on the cost to the bytes of stored values that a request
// may put again, as APPEND does. Watchers get each such value, so it takes memory as well as time.
const costPerCopy = 10

// CostPerMember is the ratio of the limit on the cost to the members that a request may touch. A
// search in a large tree takes as long as a copy of so many bytes, but needs no memory.
const CostPerMember = 8192

// SearchCost is what each such member adds to the cost, so that a batch has room for only a few
// commands at that limit.
const SearchCost = 128

// SetLimits sets the most that the command may cost, and the bytes that its reply may have.
func (b *Budget) SetLimits(maxCost, room int) {
	b.maxCost, b.copies, b.returned, b.room = maxCost, maxCost/costPerCopy, 0, room
	b.members = maxCost / CostPerMember
	b.replyLimit = 0
	b.maxExtraSteps, b.maxSteps, b.memory = maxCost/WalkCostPerStep, 0, min(maxCost, minMemory)
}

// The prices of operations in steps.
const (
	CostPerStep     = 16 // of Editor.Cost, and bytes of a reply
	WalkCostPerStep = 2
	MemberSteps     = 40
	returnSteps     = 4 // for an element of a reply
)

// minMemory is what MayAllocate admits for a write, whatever the setting.
const minMemory = 32 << 20

// RaiseLimits lets a command pass the limits of SetLimits, within so many steps and bytes.
func (b *Budget) RaiseLimits(steps, bytes int) {
	b.maxSteps, b.copies, b.memory = steps, max(b.copies, bytes/2), max(minMemory, bytes)
}

// Steps returns the work of the command's operations outside scripts.
func (x *Execution) Steps() int { return x.Cost/CostPerStep + x.touched*MemberSteps + x.extraSteps }

// hasSteps reports whether RaiseLimits allows so many more steps.
func (x *Execution) hasSteps(more int) bool {
	return x.Steps()+int(x.Scripts.SharedSteps)+more < x.maxSteps
}

// MayWork counts steps that Cost does not cover, and reports whether the command may go on. If not,
// its code is TooCostly. Before cluster version api.RefusalsSince it counts nothing.
func (x *Execution) MayWork(steps int) bool {
	if x.Stream != nil {
		return !x.Stream.Stopped()
	} else if x.Version < api.RefusalsSince {
		return true
	} else if x.extraSteps+steps > x.maxExtraSteps && !x.hasSteps(steps) {
		return false
	}
	x.extraSteps += steps
	return true
}

// Refund takes back steps of MayWork that the command has not needed.
func (x *Execution) Refund(steps int) {
	if x.Version >= api.RefusalsSince {
		x.extraSteps -= steps
	}
}

// StepsLeft returns the steps that the command may still take. It is for work that cannot be paid
// for piece by piece.
func (x *Execution) StepsLeft() int {
	return max((x.maxCost-x.Cost)/CostPerStep, x.maxSteps-x.Steps()-int(x.Scripts.SharedSteps), 0)
}

// MayAllocate is like MayWork, for memory that the command is about to take and keep.
func (x *Execution) MayAllocate(bytes int) bool {
	if !x.HasMemory(bytes) {
		return false
	}
	x.memory -= bytes
	return true
}

// HasMemory is like MayAllocate, for memory that is free again when the operation ends.
func (x *Execution) HasMemory(bytes int) bool {
	x.OutOfMemory = bytes > x.memory && x.Version >= api.RefusalsSince
	return !x.OutOfMemory
}

// Room returns how many more bytes the reply may have.
func (b *Budget) Room() int { return b.room }

// ResetRoom gives the next step of a transaction the room that it would have alone.
func (b *Budget) ResetRoom() { b.room = MaxReplyBytes }

// Overdrawn reports whether the command would cost too much with so many more bytes. It can stop
// then, for all that it did is rolled back.
func (x *Execution) Overdrawn(more int) bool {
	return x.allowance > 0 && x.Cost+more > x.allowance
}

// Fits takes the bytes of a value that follows some others from the room in the reply. It reports
// false if the value must wait for the next request. The first always fits.
func (x *Execution) Fits(bytes, others int) bool {
	if others > 0 && (bytes > x.room || x.Overdrawn(MaxReplyBytes-x.room)) {
		return false
	}
	x.room -= bytes
	return true
}

// Spend adds to the cost of the command, and reports whether it may go on.
func (x *Execution) Spend(cost int) bool {
	if x.Stream != nil {
		return !x.Stream.Stopped()
	}
	if x.Cost += cost; x.Walking {
		x.extraSteps += cost / WalkCostPerStep
	}
	return (x.Cost <= x.maxCost || x.hasSteps(0)) && !x.Overdrawn(0)
}

// MayCopy reports whether the command may put a stored value of this size again.
func (x *Execution) MayCopy(bytes int) bool {
	if x.OutOfMemory = bytes > x.copies; x.OutOfMemory {
		return false
	}
	x.copies -= bytes
	return x.Spend(bytes)
}

// MayTouch reports whether the command may look up, add or delete so many more members of hashes,
// sets, sorted sets and streams. If not, its code is TooManyMembers.
func (x *Execution) MayTouch(members int) bool {
	if x.Stream != nil {
		return !x.Stream.Stopped()
	}
	if members > max(x.members, 0) && !x.hasSteps(members*MemberSteps) {
		return false
	}
	x.members, x.touched = x.members-members, x.touched+members
	x.Cost += members * SearchCost
	return !x.Overdrawn(0)
}

// MayReturn takes room in the reply for a value of this size, and reports whether there was any.
func (x *Execution) MayReturn(bytes int) bool {
	if x.Stream != nil {
		return true
	}
	bytes += keyspace.TouchCost
	x.Stretch(bytes)
	if bytes > x.room {
		return false
	}
	if x.room -= bytes; !x.InScript { // a script pays for its replies itself
		x.extraSteps += returnSteps + bytes/CostPerStep
	}
	if x.returned += bytes; x.Overdrawn(x.returned) {
		x.Cost += x.returned // so that the command is refused, and retried with more allowance
		return false
	}
	return true
}

// Emit adds an element to the reply of a read, and reports whether the read may go on. The elements
// are in x.Values, so only one reply can be built at a time.
func (x *Execution) Emit(r *Reply, element string) bool { return x.EmitJoined(r, "", element) }

// EmitJoined is Emit for the element head+tail.
func (x *Execution) EmitJoined(r *Reply, head, tail string) bool {
	switch {
	case x.Stream != nil:
		return x.Stream.Each([]byte(head + tail))
	case !x.MayReturn(len(head) + len(tail)):
		return false
	case len(r.Values) == 0:
		x.Values.Reset()
	}
	x.Values.addJoined(head, tail)
	r.Values = x.Values.All
	return true
}

// ExceedsLimits reports whether the budget is the reason for a code.
func (c Code) ExceedsLimits() bool {
	return c == ResultsTooLarge || c == TooCostly || c == TooManyMembers
}
