package torture

import (
	"fmt"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// set names what some clients use at a time: two stacks, keys, a key that is only added to, and
// decisions. In every other set transactions connect them.
type set struct{ group, number int }

const (
	keysOfSet      = 3 // what is put under the first one has a time to live
	decisionsOfSet = 4

	longestMs = 500 // that a key lives, or a lease or delay lasts
)

func (s set) stack() string         { return fmt.Sprintf("s%d-%d", s.group, s.number) }
func (s set) urgent() string        { return fmt.Sprintf("u%d-%d", s.group, s.number) }
func (s set) key(i int) string      { return fmt.Sprintf("k%d-%d.%d", s.group, s.number, i) }
func (s set) counter() string       { return fmt.Sprintf("n%d-%d", s.group, s.number) }
func (s set) decision(i int) string { return fmt.Sprintf("d%d-%d.%d", s.group, s.number, i) }

// reads returns operations that read all of each thing.
func (s set) reads() []history.Op {
	all := []history.Op{
		{Op: history.Describe, Args: history.Args{Stack: s.stack()}},
		{Op: history.Items, Args: history.Args{Stack: s.stack()}},
		{Op: history.Describe, Args: history.Args{Stack: s.urgent()}},
		{Op: history.Items, Args: history.Args{Stack: s.urgent()}},
		{Op: history.Get, Args: history.Args{Key: s.counter()}},
	}
	for i := range keysOfSet {
		all = append(all, history.Op{Op: history.Get, Args: history.Args{Key: s.key(i)}})
	}
	for i := range decisionsOfSet {
		all = append(all, history.Op{Op: history.Get, Args: history.Args{Name: s.decision(i)}})
	}
	return all
}

// ended reports whether the answer to a read shows no lease, no delay and no time to live.
func (s set) ended(read *history.Op) bool {
	return read.Result == nil ||
		read.Result.Reserved+read.Result.Delayed == 0 && read.Args.Key != s.key(0)
}

// draw returns a random operation. Its values and its key are new.
func (c *loadClient) draw(in set) history.Op {
	op := history.Op{Client: c.id}
	if in.number%2 == 1 && c.random.IntN(4) == 0 {
		op.Op, op.Args = history.Txn, c.txn(in)
	} else {
		step := c.stepHTTP(in, 0)
		op.Op, op.Args = step.Do, step.Args
		if op.Op == history.Put || op.Op == history.Delete {
			op.Args.Revision, op.Args.Exists = c.expect(op.Args.Key)
		} else if op.Op == history.Push {
			c.useWallClock(&op.Args)
		}
	}
	if op.Writes() && c.random.IntN(10) < 6 {
		op.Key = fmt.Sprintf("k%d-%d", c.id, c.made)
	}
	return op
}

// drawRESP is draw for a client of the Redis protocol.
func (c *loadClient) drawRESP(in set) history.Op {
	step := c.stepRESP(in, 0)
	op := history.Op{Client: c.id, Op: step.Do, Args: step.Args, RESP: true}
	writes := op.Writes()
	switch n := c.random.IntN(6); {
	case n < 2 && in.number%2 == 1:
		op.Op, op.Args = history.Txn, history.Args{Then: []history.Step{step}}
		for i := range 1 + c.random.IntN(2) {
			step = c.stepRESP(in, 1+i)
			op.Args.Then, writes = append(op.Args.Then, step), writes || history.Writes(step.Do)
		}
		if n == 0 { // the caller fills in the value that it reads under WATCH
			op.Args.If, writes = []history.Condition{{Key: in.counter()}}, false
		}
	case n < 4 && op.Op == history.Pop:
		op.Args.Count, op.Args.WaitMs = 1, c.shortMs()/2
	}
	if writes && c.random.IntN(10) < 6 {
		op.Key = fmt.Sprintf("k%d-%d", c.id, c.made)
	}
	return op
}

// stepRESP draws a step that the Redis protocol has.
func (c *loadClient) stepRESP(in set, number int) history.Step {
	if c.random.IntN(4) == 0 {
		return c.collectionStep(in, number)
	}
	step := c.step(in, number, false)
	if step.Do == history.Put {
		_, step.Exists = c.expect(step.Key)
	}
	return step
}

// stepHTTP draws any step.
func (c *loadClient) stepHTTP(in set, number int) history.Step {
	if c.random.IntN(7) == 0 {
		return c.jobStep(in, c.value(number))
	}
	return c.step(in, number, true)
}

// value returns the unique value for a step of the current operation.
func (c *loadClient) value(number int) string {
	return fmt.Sprintf("c%d-%d.%d", c.id, c.made, number)
}

// step draws an operation on one thing. Of several in one transaction each has a number.
func (c *loadClient) step(in set, number int, withLeases bool) history.Step {
	value := c.value(number)
	do := func(operation string, a history.Args) history.Step {
		return history.Step{Do: operation, Args: a}
	}
	few := 1 + c.random.IntN(3)*c.random.IntN(2)     // 1 to 3, and mostly 1
	i := c.random.IntN(keysOfSet) * c.random.IntN(2) // mostly the first one
	key, decision := in.key(i), in.decision(c.random.IntN(decisionsOfSet))
	switch n := c.random.IntN(100); {
	case n < 21:
		values := []string{value}
		for i := 1; i < few; i++ {
			values = append(values, fmt.Sprintf("%s.%d", value, i))
		}
		return do(history.Push, history.Args{Stack: in.stack(), Values: values})
	case n < 35:
		return do(history.Pop, history.Args{Stack: in.stack(), Count: few})
	case n < 45 && !withLeases:
		return c.step(in, number, false)
	case n < 45 && c.leases[in.stack()] > 0:
		return c.settle(in.stack())
	case n < 45 && number == 0: // a transaction can reserve one
		return do(history.Reserve, c.withLease(history.Args{Stack: in.stack()}))
	case n < 49:
		return do(history.Top, history.Args{Stack: in.stack()})
	case n < 52:
		return do(history.Size, history.Args{Stack: in.stack()})
	case n < 62:
		a := history.Args{Key: key, Value: value}
		if i == 0 {
			a.TTL = (time.Duration(c.shortMs()) * time.Millisecond).String()
		}
		return do(history.Put, a)
	case n < 75:
		return do(history.Get, history.Args{Key: key})
	case n < 79:
		return do(history.Delete, history.Args{Key: key})
	case n < 81: // which is a number only if it was missing
		return do(history.Incr, history.Args{Key: in.key(1), By: int64(few)})
	case n < 88:
		return do(history.Incr, history.Args{Key: in.counter(), By: int64(few)})
	case n < 91:
		return do(history.Get, history.Args{Key: in.counter()})
	case n < 95:
		return do(history.Decide, history.Args{Name: decision, Value: value})
	default:
		return do(history.Get, history.Args{Name: decision})
	}
}

// shortMs draws how long a key lives or a lease lasts. It often ends while others use the same
// things.
func (c *loadClient) shortMs() int { return longestMs / 10 * (1 + c.random.IntN(10)) }

// settle draws what becomes of the lease that the client has on a stack.
func (c *loadClient) settle(stack string) history.Step {
	do, a := history.Ack, history.Args{Stack: stack, Lease: c.leases[stack]}
	switch c.random.IntN(8) {
	case 0:
		do = history.Nack
	case 1:
		a.LeaseMs = c.shortMs()
		return history.Step{Do: history.Extend, Args: a}
	case 2:
		do, a.DelayMs, a.Error = history.Nack, c.shortMs(), "failed"
	case 3:
		do, a.Uncounted = history.Nack, true
	}
	delete(c.leases, a.Stack)
	return history.Step{Do: do, Args: a}
}

// txn draws a transaction over several things of a set.
func (c *loadClient) txn(in set) (a history.Args) {
	for range c.random.IntN(3) {
		a.If = append(a.If, c.condition(in))
	}
	for i := range 1 + c.random.IntN(3) {
		a.Then = append(a.Then, c.stepHTTP(in, i))
	}
	for i := range c.random.IntN(3) {
		a.Else = append(a.Else, c.stepHTTP(in, len(a.Then)+i))
	}
	return a
}

func (c *loadClient) condition(in set) history.Condition {
	yes, few := c.random.IntN(2) == 0, c.random.IntN(4)
	key := in.key(c.random.IntN(keysOfSet))
	switch revision := c.seen[key]; {
	case revision > 0 && yes:
		return history.Condition{Key: key, Revision: revision}
	case few == 0:
		return history.Condition{Key: key, Exists: &yes}
	case few == 1:
		return history.Condition{Name: in.decision(c.random.IntN(decisionsOfSet)), Exists: &yes}
	default:
		return history.Condition{Stack: in.stack(), Size: &few}
	}
}

// expect draws what a write expects of its key: mostly nothing, or that it is as this client saw it
// last.
func (c *loadClient) expect(key string) (revision history.Revision, exists *bool) {
	yes := c.random.IntN(2) == 0
	switch c.random.IntN(6) {
	case 0, 1:
		return c.seen[key], nil
	case 2:
		return 0, &yes
	}
	return 0, nil
}

// remember notes the values, revisions and leases in a response.
func (c *loadClient) remember(op *history.Op) {
	if op.Result == nil {
		return
	}
	c.scriptStored = c.scriptStored || op.Script && hasWrites(&op.Args)
	note := func(a *history.Args, r *history.Result) {
		if a.Key != "" && r.Code == "" {
			c.values[a.Key] = a.Value + strings.Join(r.Values, "") // written, or read
		}
		if r.Revision > 0 {
			c.seen[a.Key] = r.Revision
		}
		if r.Lease > 0 {
			c.leases[a.Stack] = r.Lease
		}
		c.rememberJobs(a, r)
	}
	note(&op.Args, op.Result)
	for i, step := range op.Args.Steps(op.Result.Succeeded) {
		note(&step.Args, &op.Result.Results[i])
	}
}
