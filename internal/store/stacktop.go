package store

import (
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/native"
)

// noteStack remembers the stack that a push or a pop addresses.
func (s *Store) noteStack(a operation.Argument) {
	switch a := a.(type) {
	case *native.Push:
		s.lastStack = append(s.lastStack[:0], a.Stack...)
	case *native.Pop:
		s.lastStack = append(s.lastStack[:0], a.Stack...)
	}
}

func (s *Store) stackTop() api.StackTop { return s.x.StackTop(s.lastStack) }
