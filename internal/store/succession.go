package store

import "github.com/drystone-store/drystone/internal/statemachine"

// Succeed continues the store in a restored cluster. Reserved items return to their stacks, also
// those that have reached their maximum of deliveries: their consumers have not failed. Watches can
// begin only from here on, because the old cluster may have reported changes that are now undone.
func (s *Store) Succeed(ctx *statemachine.Context) {
	s.now, s.op, s.version = ctx.LogTime, ctx.Op, ctx.Version
	for s.leases.Len() > 0 {
		name := string(s.leases.First())
		row, _ := s.leases.Get(name)
		l, _ := readLease(row)
		l.most = 0
		s.returnItem(ctx, name, l)
	}
	s.setLastChange(ctx.Op)
	s.history.restored(&s.history)
}

// Recognizes reports whether cmd is a command of the store.
func (s *Store) Recognizes(cmd []byte) bool {
	_, err := WriteOf(cmd).Decode(cmd)
	return err == nil
}
