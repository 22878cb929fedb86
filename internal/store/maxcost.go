package store

import (
	"encoding/binary"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// A command that exceeds its allowance is rolled back, so it needs a checkpoint. That is expensive:
// afterwards, every write copies the page, the list and the tree nodes that it changes. So the
// frequent commands have an upper bound on their cost, and get no checkpoint if the bound is within
// the allowance. The bounds decide nothing else, and can change without a cluster version.

// maxCost returns an upper bound on the cost of a command in the current state. It is at least
// keyspace.UnknownCost if there is none. It may stop counting above limit.
func maxCost(x *execution.Execution, a operation.Argument, limit int) int {
	switch c := a.(type) {
	case *native.PutKey:
		return x.MaxRemoveCost(c.Key) + keyspace.MaxSetCost(c.Key, c.Value)
	case *redis.SetKey:
		if !c.Get {
			return x.MaxRemoveCost(c.Key) + keyspace.MaxSetCost(c.Key, c.Value)
		}
	case *native.Push:
		if !native.NeedsJobs(c) {
			return x.MaxVacateCost(c.Stack) + keyspace.TouchCost*len(c.Values)
		}
	case *native.Pop:
		if c.Count == 1 {
			return maxPopCost(x, c.Stack, c.End)
		}
	case *redis.PopAny:
		if c.Count == 1 && len(c.Stacks) <= maxBoundedStacks {
			most := 0
			for _, name := range c.Stacks {
				most = max(most, maxPopCost(x, string(name), c.End))
			}
			return most
		}
	case *redis.Move:
		return maxPopCost(x, c.From, c.FromEnd) + x.MaxVacateCost(c.To)
	case *native.Reserve:
		return 2 * maxPopCost(x, c.Stack, c.End) // the lease's row has the item and the name again
	case *native.ReserveMany:
		if len(c.Stacks) <= maxBoundedStacks {
			return maxReserveCost(x, c)
		}
	case *redis.SetMembers:
		return x.MaxRemoveCost(c.Name) + maxEditCost(c.Elements)
	case *redis.DeleteMembers:
		return maxEditCost(c.Members)
	case *redis.AddScored:
		scores := len(c.Scores) + maxSumCost
		return x.MaxRemoveCost(c.Name) + maxEditCost(c.Members) + scores
	case *redis.AddEntry:
		if c.Keep == redis.KeepAll { // its ID is two integers
			return x.MaxRemoveCost(c.Name) + maxEditCost(c.Values) + 2*maxSumCost
		}
	case *redis.PopScored:
		if c.Count == 1 && len(c.Sets) == 1 {
			return maxPopScoredCost(x, c)
		}
	case *redis.IncrField:
		if !c.Float {
			return x.MaxRemoveCost(c.Name) + keyspace.MaxSaveCost + len(c.Field) + maxSumCost
		}
	case *redis.Exec:
		return maxExecCost(x, c, limit)
	}
	return keyspace.UnknownCost
}

// maxSearchCost bounds the cost of finding a member to change it. A sorted set has two trees.
const maxSearchCost = 2 * execution.SearchCost

// maxEditCost bounds the cost of setting or deleting members of a keyspace.Dict, and saving it.
func maxEditCost(elements [][]byte) int {
	sum := keyspace.MaxSaveCost
	for _, element := range elements {
		sum += maxSearchCost + keyspace.TouchCost + len(element)
	}
	return sum
}

// maxSumCost bounds the cost of finding, storing and returning an integer.
const maxSumCost = execution.SearchCost + 2*(keyspace.TouchCost+len("-9223372036854775808"))

// maxBoundedStacks is the number of names up to which a checkpoint takes longer than their lookups.
const maxBoundedStacks = 32

// maxPopCost bounds the cost of taking one item and returning it.
func maxPopCost(x *execution.Execution, stack string, end keyspace.End) int {
	l, found := x.Stack(stack)
	if !found || l.Size() == 0 || !end.Valid() {
		return 0
	}
	return keyspace.MaxTakeCost + keyspace.TouchCost + len(l.At(end))
}

// maxPopScoredCost bounds the cost of taking one member from the only set, and returning it.
func maxPopScoredCost(x *execution.Execution, c *redis.PopScored) int {
	d, rank := x.Dict(keyspace.SortedSet, string(c.Sets[0])), 0
	if d.Len() == 0 {
		return 0
	} else if c.Highest {
		rank = d.Len() - 1
	}
	member, score := d.At(rank)
	return keyspace.MaxSaveCost + maxSearchCost + 3*keyspace.TouchCost + 2*len(member) + len(score)
}

// maxReserveCost returns the cost of a reply with all items that a command asks for.
func maxReserveCost(x *execution.Execution, c *native.ReserveMany) (sum int) {
	left := min(c.Count, native.MaxReserved)
	for _, name := range c.Names() {
		if l, found := x.Stack(name); found {
			for item := range l.Walk(c.Each.End, 0) {
				if left == 0 || sum >= keyspace.UnknownCost {
					return sum
				}
				left, sum = left-1, sum+keyspace.TouchCost+len(name)+len(item)
			}
		}
	}
	return sum
}

// maxStepCost bounds what a put or a push adds to the cost by being a step, with its reply.
const maxStepCost = 2*keyspace.TouchCost + 4 + 2*binary.MaxVarintLen64

// maxExecCost bounds an Exec of puts and pushes. The cost of other steps would depend on those
// before them.
func maxExecCost(x *execution.Execution, c *redis.Exec, limit int) (sum int) {
	outer := x.Database()
	defer x.Select(outer)
	for _, step := range c.Steps {
		x.Select(redis.DatabaseOfStep(step, outer))
		a, _ := x.StepDecoder.Decode(redis.StepOf(step), step) // a malformed step costs less
		switch c := a.(type) {
		case *native.PutKey: // a later step may replace its row
			sum += maxStepCost + maxCost(x, c, limit) + keyspace.MaxSetCost(c.Key, c.Value)
		case *native.Push:
			sum += maxStepCost + maxCost(x, c, limit)
		default:
			sum = keyspace.UnknownCost
		}
		if x.StepDecoder.Release(); sum > limit || sum >= keyspace.UnknownCost {
			return keyspace.UnknownCost
		}
	}
	return sum
}
