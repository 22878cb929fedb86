package dispatch

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// PoppedBy returns the items that an applied command or pipeline has popped, in order, so that the
// node can put them back if the client has left.
func PoppedBy(command, reply []byte, op uint64) (all []redis.Popped) {
	steps := [][]byte{command}
	replies := [][]byte{reply}
	if a, _ := StepOf(command).Decode(command); execution.KindOf(StepOf(command)) == redis.KindExec {
		r, _ := execution.DecodeReply(reply) // cannot fail: this node encoded the command and the reply
		steps = a.(*Exec).Steps
		replies = r.Values
	}
	// An item is not put back if its name was deleted after Popped.Op. But all steps of a pipeline
	// share one op, so the op does not show whether a deletion in this pipeline came before the pop or
	// after it. Set Popped.Op to op-1, which treats the deletion as later. Set it to op only if an
	// earlier step may have written the name, and so may have been the deletion.
	written := map[string]bool{}
	anyWritten := false
	for i, reply := range replies {
		switch o := StepOf(steps[i]); {
		case redis.IsPop(o):
			p := poppedByStep(steps[i], reply)
			p.Op = op - 1
			if anyWritten || written[p.Name] {
				p.Op = op
			}
			if len(p.Elements) > 0 {
				all = append(all, p)
			}
		case !o.Read:
			anyWritten = anyWritten || o.Scripted || o.Role == operation.Admin
			for _, name := range o.Names(steps[i]) {
				written[name] = true
			}
		}
	}
	return all
}

func poppedByStep(step, reply []byte) redis.Popped {
	r, _ := execution.DecodeReply(reply)
	p := redis.Popped{Database: uint64(operation.DatabaseOf(step)), Elements: r.Values}
	if r.Taken != nil {
		p.Taken = *r.Taken
	}
	switch a, _ := StepOf(step).Decode(step); c := a.(type) {
	case *native.Pop:
		p.Typed = redis.Typed{Name: c.Stack, Type: keyspace.Stack}
		p.End = c.End
	case *redis.PopAny:
		p.Typed = redis.Typed{Name: r.Name, Type: keyspace.Stack}
		p.End = c.End
	case *redis.PopMembers:
		p.Typed = redis.Typed{Name: c.Name, Type: keyspace.Set}
	case *redis.PopScored:
		p.Typed = redis.Typed{Name: r.Name, Type: keyspace.SortedSet}
	}
	return p
}
