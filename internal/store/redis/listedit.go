package redis

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// These are the prices of searching and editing a list, from cluster version api.RefusalsSince on.
const (
	comparedCost  = 8 // the cost of each visited item; its bytes are added if they are compared
	bulkMoveSteps = 2 // the steps for each item moved in bulk; see keyspace.Editor.EditsInBulk

	maxUnpaidCost = 4096 // a search adds up this much cost before it charges the budget
)

// mayTake charges for moving or removing count items at an end of a list, and reports whether the
// command may go on.
func mayTake(x *Execution, k *keyspace.List, end keyspace.End, count uint64) bool {
	if !x.Rules.StepPrices {
		return mayTakeV5(x, k, end, count)
	}
	steps, runs := MoveSteps, count
	if x.EditsInBulk(k, count) {
		steps, runs = bulkMoveSteps, 1
	}
	return chargeDeliveries(x, k, count) &&
		x.ChargeWork(execution.Steps, steps*int(count)) &&
		chargeNewRuns(x, k, runs) &&
		chargeItems(x, k, end, count, keyspace.TouchCost)
}

// chargeItems charges the bytes of count items at an end of a list, plus itemCost for each item. It
// reports whether the command may go on.
func chargeItems(
	x *Execution, k *keyspace.List, end keyspace.End, count uint64, itemCost int,
) bool {
	for item := range k.Walk(end, 0) {
		if count == 0 {
			break
		}
		count--
		if !x.ChargeWork(execution.Cost, itemCost+len(item)) {
			return false
		}
	}
	return true
}

// edit charges for the change c, and applies it to k. The caller must count c.Skip from the top of
// the list. If the change is nearer to the bottom, edit converts c to start from there, so that
// fewer items move.
func edit(x *Execution, k *keyspace.List, c keyspace.Edit) Reply {
	if below := k.Size() - c.Skip - c.Count; below < c.Skip {
		c.End, c.Skip = keyspace.Bottom, below
	}
	if !mayTake(x, k, c.End, c.Skip+c.Count) ||
		!x.ChargeBytes(execution.Stored, k.DetailBytes(c.Skip+c.Count)) ||
		!chargeNewRuns(x, k, 1) || !chargeTurns(x, k, c) {
		return Reply{Code: execution.TooCostly}
	}
	k = x.Change(k)
	x.Edit(k, c)
	shrunk(x, k)
	return Reply{Size: k.Size()}
}

// Trim keeps the items from index Start to index Stop, both included, and deletes all others.
type Trim struct {
	Stack       string
	Start, Stop int64
}

// Record encodes or decodes the operation's arguments.
func (c *Trim) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Varint(&c.Start)
	r.Varint(&c.Stop)
}

// Fields declares the one name that the operation touches.
func (c *Trim) Fields() []operation.Field { return onlyName(&c.Stack) }

func trim(x *Execution, _ *statemachine.Context, c Trim) Reply {
	k, code := listToChange(x, c.Stack)
	if code != execution.OK {
		return Reply{Code: code}
	}
	offset, count := span(k, c.Start, c.Stop)
	dropped := [...]uint64{keyspace.Top: offset, keyspace.Bottom: k.Size() - offset - count}
	if !mayTake(x, k, keyspace.Top, dropped[keyspace.Top]) ||
		!mayTake(x, k, keyspace.Bottom, dropped[keyspace.Bottom]) ||
		!chargeTurns(x, k, keyspace.Edit{End: keyspace.Top, Count: dropped[keyspace.Top]}) ||
		!chargeTurns(x, k, keyspace.Edit{End: keyspace.Bottom, Count: dropped[keyspace.Bottom]}) {
		return Reply{Code: execution.TooCostly}
	}
	k = x.Change(k)
	for end, n := range dropped {
		if n > 0 {
			x.Edit(k, keyspace.Edit{End: keyspace.End(end), Count: n})
			x.Effect.Took = true
		}
	}
	shrunk(x, k)
	return Reply{Size: k.Size()}
}

// Remove deletes the items that equal a value. Reply.Size is how many it deleted.
type Remove struct {
	Stack string
	Value []byte
	End   keyspace.End // where the search begins
	Count uint64       // how many to delete at most; 0: all
}

// Record encodes or decodes the operation's arguments.
func (c *Remove) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Bytes(&c.Value)
	r.Byte((*byte)(&c.End))
	r.Uvarint(&c.Count)
}

// Fields declares the one name that the operation touches.
func (c *Remove) Fields() []operation.Field { return onlyName(&c.Stack) }

// search looks for up to count items that equal value, starting at an end of k. A count of 0 means
// all. It returns the offsets of the first and the last match from that end, and the number of
// matches.
func search(x *Execution, k *keyspace.List, end keyspace.End, value []byte, count uint64) (
	first, last, matches uint64, code execution.Code,
) {
	offset, unpaid := uint64(0), 0
	price, maxUnpaid := comparedCost, maxUnpaidCost
	if !x.Rules.StepPrices || k.Slots() > 0 {
		price, maxUnpaid = keyspace.TouchCost, 0
	}
	for item := range k.Walk(end, 0) {
		unpaid += price
		if len(item) == len(value) {
			unpaid += len(item)
		}
		if unpaid > maxUnpaid {
			if !x.ChargeWork(execution.Cost, unpaid) || !chargeVisit(x, k) {
				return 0, 0, 0, execution.TooCostly
			}
			unpaid = 0
		}
		if item == string(value) {
			matches++
			if matches == 1 {
				first = offset
			}
			if last = offset; matches == count {
				break
			}
		}
		offset++
	}
	if unpaid > 0 && !x.ChargeWork(execution.Cost, unpaid) {
		return 0, 0, 0, execution.TooCostly
	}
	return first, last, matches, execution.OK
}

func removeItems(x *Execution, _ *statemachine.Context, c Remove) Reply {
	k, code := listToChange(x, c.Stack)
	if code != execution.OK {
		return Reply{Code: code}
	}
	first, last, matches, code := search(x, k, c.End, c.Value, c.Count)
	if matches == 0 {
		return Reply{Code: code}
	}
	offset := first
	if c.End != keyspace.Top {
		offset = k.Size() - 1 - last
	}
	r := edit(x, k,
		keyspace.Edit{Skip: offset, Count: last - first + 1, Value: c.Value, OnlyEqual: true})
	if r.Code == execution.OK {
		r.Size, x.Effect.Took = matches, true
	}
	return r
}

// SetItem replaces the item at an index by a new one.
type SetItem struct {
	Stack string
	Index int64
	Value []byte
}

// Record encodes or decodes the operation's arguments.
func (c *SetItem) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Varint(&c.Index)
	r.Bytes(&c.Value)
}

// Fields declares the one name that the operation touches.
func (c *SetItem) Fields() []operation.Field { return onlyName(&c.Stack) }

func setItem(x *Execution, ctx *statemachine.Context, c SetItem) Reply {
	k, code := listToChange(x, c.Stack)
	if code != execution.OK {
		return Reply{Code: code}
	}
	offset, count := span(k, c.Index, c.Index)
	switch {
	case execution.TooLong(ctx, c.Value):
		return Reply{Code: execution.TooLarge}
	case count == 0:
		return Reply{Code: execution.OutOfRange}
	case x.Rules.SetsItemInPlace && k.Slots() == 0:
		return setInPlace(x, k, k.Size()-1-offset, string(c.Value))
	}
	return edit(x, k, keyspace.Edit{Skip: offset, Count: 1, Value: c.Value, Insert: true})
}

// setInPlace replaces one item of k without moving the others. height is the number of items below
// that item. k must have no return slots.
func setInPlace(x *Execution, k *keyspace.List, height uint64, item string) Reply {
	if !x.ChargeWork(execution.Cost, keyspace.TouchCost+len(k.Above(height))+len(item)) ||
		!chargeJobRewrite(x, k) ||
		!chargeTurns(x, k, keyspace.Edit{End: keyspace.Bottom, Skip: height, Count: 1}) {
		return Reply{Code: execution.TooCostly}
	}
	k = x.Change(k)
	x.SetItem(k, int(height), item)
	x.PassTurns()
	return Reply{Size: k.Size()}
}

// Insert adds an item above or below the topmost item that equals Pivot. If no item equals Pivot,
// the code is OutOfRange.
type Insert struct {
	Stack        string
	Pivot, Value []byte
	Below        bool
}

// Record encodes or decodes the operation's arguments.
func (c *Insert) Record(r *codec.Record) {
	r.String(&c.Stack)
	r.Bytes(&c.Pivot)
	r.Bytes(&c.Value)
	r.Bool(&c.Below)
}

// Fields declares the one name that the operation touches.
func (c *Insert) Fields() []operation.Field { return onlyName(&c.Stack) }

func insertItem(x *Execution, ctx *statemachine.Context, c Insert) Reply {
	k, code := listToChange(x, c.Stack)
	if code != execution.OK {
		return Reply{Code: code}
	}
	offset, _, matches, code := search(x, k, keyspace.Top, c.Pivot, 1)
	switch {
	case execution.TooLong(ctx, c.Value):
		return Reply{Code: execution.TooLarge}
	case code != execution.OK:
		return Reply{Code: code}
	case matches == 0:
		return Reply{Code: execution.OutOfRange}
	case c.Below:
		offset++
	}
	r := edit(x, k, keyspace.Edit{Skip: offset, Value: c.Value, Insert: true})
	if r.Code == execution.OK && x.Rules.InsertOffers {
		// Wake a blocked request for the new item. Although the list was not empty, more requests may be
		// blocked than its earlier items have woken.
		x.Offer(k.Name(), 1)
	}
	return r
}
