package store

import (
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/statemachine"
)

// Some Redis commands take time in proportion to a list or to the keyspace. These limits on
// Store.cost bound what one request does between two entries. Those of writes decide what an entry
// does, so changing one needs a cluster version.
const (
	// MaxWriteCost is the limit of a write, summed over a MULTI.
	MaxWriteCost = 256 << 20
	// maxReadCost is the limit of a read. Beyond it, the read is answered from a View.
	maxReadCost = 32 << 20

	// A pipeline ends before the step that exceeds one of these limits.
	maxPipelineCost = 4 << 20
	maxPipelineRoom = api.SmallReply

	// costPerCopy is the ratio of a limit to the bytes of stored values that a request may put
	// again, as APPEND does. Watchers get each such value, so it takes memory as well as time.
	costPerCopy = 10
)

// limits holds the limits of a request, besides Store.room.
type limits struct {
	maxCost  int
	copies   int // see costPerCopy
	returned int // the bytes that its reply has so far
}

func (s *Store) setLimits(maxCost, room int) {
	s.redis.limits, s.room = limits{maxCost: maxCost, copies: maxCost / costPerCopy}, room
}

func (s *Store) beginRedis(ctx *statemachine.Context, o *Operation) {
	maxCost := MaxWriteCost
	if o.Read {
		maxCost = maxReadCost
	}
	oneValue := int(min(ctx.Settings.MaxValueBytes, api.MaxRequestBytes)) + touchCost
	s.setLimits(maxCost, max(MaxReplyBytes, oneValue))
	s.redis.pipelined = false
}

func exceedsLimits(code Code) bool { return code == ResultsTooLarge || code == TooCostly }

// spend adds to the cost of the command, and reports whether it may go on.
func (s *Store) spend(cost int) bool {
	if s.redis.stopped != nil {
		return !s.redis.stopped()
	}
	s.cost += cost
	return s.cost <= s.redis.maxCost && !s.overdrawn(0)
}

// mayCopy reports whether the command may put a stored value of this size again.
func (s *Store) mayCopy(bytes int) bool {
	if bytes > s.redis.copies {
		return false
	}
	s.redis.copies -= bytes
	return s.spend(bytes)
}

// mayReturn takes room in the reply for a value of this size, and reports whether there was any.
func (s *Store) mayReturn(bytes int) bool {
	if s.redis.stopped != nil {
		return true
	}
	if bytes += touchCost; bytes > s.room {
		return false
	}
	s.room -= bytes
	if s.redis.returned += bytes; s.overdrawn(s.redis.returned) {
		s.cost += s.redis.returned // so that the command is refused, and retried with more allowance
		return false
	}
	return true
}

// emit adds an element to the reply of a read, and reports whether the read may go on.
func (s *Store) emit(r *Reply, element string) bool {
	switch {
	case s.redis.each != nil:
		return s.redis.each([]byte(element))
	case !s.mayReturn(len(element)):
		return false
	}
	r.Values = append(r.Values, []byte(element))
	return true
}
