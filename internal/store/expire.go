package store

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// longestTTL keeps sums of times from overflowing, in ms.
const longestTTL = 1 << 62

// schedule notes when a stack, a key or a lease is due, or with -1 that it is not any more.
func (s *Store) schedule(of Type, name string, at uint64, times int) {
	if at == 0 {
		return
	}
	due := string(append(binary.BigEndian.AppendUint64(nil, at), byte(of))) + name
	if times > 0 {
		s.due.Set(due, nil)
	} else {
		s.due.Delete(due)
	}
	bytes := uint64(times) * uint64(len(due)+rowBytes)
	s.bytes, s.overhead = s.bytes+bytes, s.overhead+bytes
}

// Due is the log time at which a key expires or a lease ends next; 0 if none ever does.
func (s *Store) Due() uint64 {
	if s.due.Len() == 0 {
		return 0
	}
	return binary.BigEndian.Uint64(s.due.First())
}

// Bounds on the expiry that one entry begins with: keys and leases, and their cost. Changing one
// needs a cluster version.
const (
	MaxExpired    = 1024
	maxExpiryCost = 4 << 20
)

// Expire deletes keys whose time is over, and ends such leases, in the order of their deadlines.
// Each takes an op. What passes the bounds is left to later entries, and is invisible until then.
func (s *Store) Expire(ctx *statemachine.Context) {
	defer s.history.publish()
	s.now, s.version, s.cost = ctx.LogTime, ctx.Version, 0
	if ctx.Version < bounded {
		s.expireAll(ctx)
		return
	}
	for n := 0; n < MaxExpired && s.cost < maxExpiryCost && s.expired(s.Due()); n++ {
		s.op = ctx.NextOp()
		s.expireFirst(ctx)
	}
}

// keepUp expires one overdue row for each TTL that a command has set, under the command's op. So
// clients cannot create keys faster than they are removed.
func (s *Store) keepUp(ctx *statemachine.Context) {
	for ; s.ttls > 0 && s.cost < maxExpiryCost && s.expired(s.Due()); s.ttls-- {
		s.expireFirst(ctx)
	}
}

// expired reports whether a deadline has passed; 0 is none.
func (s *Store) expired(deadline uint64) bool { return deadline > 0 && deadline <= s.now }

// expireFirst expires the row with the earliest deadline, which has passed.
func (s *Store) expireFirst(ctx *statemachine.Context) {
	first := string(s.due.First())
	if name := first[9:]; Type(first[8]) == leaseRow {
		s.giveBack(ctx, name)
	} else {
		s.vacate(name)
	}
}

// vacate removes the stack or key of a name if it has expired. A write calls it before it uses the
// name, so that watchers get the expiry once, and before the write.
func (s *Store) vacate(name string) {
	if s.due.Len() == 0 {
		return
	}
	if k, found := s.stacks.Get(name); found && s.expired(k.expires) {
		s.drop(k)
	}
	if row, found := s.keys.Get(name); found && s.expired(readKey(row).expires) {
		s.remove(&s.keys, name)
		s.note(s.op, Expired, name, nil)
	}
}

// expireAll is Expire before cluster version 4, which has no bound. Keys come in the order of their
// ends, and then leases, the one that was given out last first: so its item is put behind no other.
func (s *Store) expireAll(ctx *statemachine.Context) {
	var keys, leases []string
	for due := range s.due.All() {
		if binary.BigEndian.Uint64(due) > ctx.LogTime {
			break
		}
		if name := string(due[9:]); Type(due[8]) == leaseRow {
			leases = append(leases, name)
		} else {
			keys = append(keys, name)
		}
	}
	for _, name := range keys {
		s.remove(&s.keys, name)
		s.note(ctx.NextOp(), Expired, name, nil)
	}
	slices.SortFunc(leases, func(a, b string) int {
		_, first, _ := splitNumbered(a)
		_, second, _ := splitNumbered(b)
		return cmp.Or(cmp.Compare(second, first), cmp.Compare(a, b))
	})
	for _, name := range leases {
		ctx.NextOp()
		s.giveBack(ctx, name)
	}
}
