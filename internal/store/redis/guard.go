package redis

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// guarded is implemented by the arguments of writes that have a guard. A guard is the part of a
// write that may differ between the first attempt and a retry, such as the watched names of a
// transaction. Deduplication ignores it. The guard must be the first field of the encoded argument.
type guarded interface{ DropGuard() }

// MayHaveGuard returns false if an encoded write certainly has no guard (see guarded). It is much
// cheaper than decoding, because it reads only the byte after the operation's kind, which is 0 if
// the guard is empty.
func MayHaveGuard(command []byte) bool {
	_, rest := operation.SplitDatabase(command)
	return len(rest) >= 2 && rest[1] != 0
}

// DeclareGuard declares that the operation o has a guard, a part that deduplication ignores (see
// guarded). It sets o.WithoutGuard, and returns o. The operation's argument must have a DropGuard
// method.
func DeclareGuard(o *execution.Operation) *execution.Operation {
	o.WithoutGuard = func(command []byte) []byte {
		if o.Read || !MayHaveGuard(command) {
			return nil
		}
		a, err := o.Decode(command)
		if err != nil {
			return nil
		}
		a.(guarded).DropGuard()
		return o.Encode(operation.AppendDatabase(nil, operation.DatabaseOf(command)), a)
	}
	return o
}
