package store

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Editor returns the editor of the store's data.
func (s *Store) Editor() *keyspace.Editor { return &s.x.Editor }

// Execute is Apply without a commit.
func (s *Store) Execute(ctx *statemachine.Context, cmd []byte) []byte {
	return s.execute(ctx, s.begin(ctx, WriteOf(cmd), cmd)).Reply
}
