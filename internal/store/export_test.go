package store

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// MaxCost returns the upper bound on the cost of a command that is applied next.
func (s *Store) MaxCost(ctx *statemachine.Context, cmd []byte) int {
	o := WriteOf(cmd)
	defer s.decoderOf(o).Release()
	return maxCost(&s.x, s.begin(ctx, o, cmd), keyspace.UnknownCost)
}
