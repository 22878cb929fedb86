package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// Every replica holds every reply: in the session of the node that took the request and, if the
// request has a key or a client session, in the deduplication table. A small command can have a
// very long reply, so the long replies of a machine with Metering are held as ropes, which share
// equal content. Hashes, snapshots and the size that is counted for a reply do not depend on the
// form in which it is held.

const (
	// longReply is the length above which a reply of a metered machine is held as a rope.
	longReply = 64 << 10

	// MaxDeliveredBytes is the longest reply that a caller gets from a machine with Metering. For a
	// longer reply the caller gets the substitute from Metering.WithheldReply, unless that is nil.
	MaxDeliveredBytes = 32 << 20
)

// body is a reply as the state holds it: flat, or as a rope.
type body struct {
	flat []byte
	rope *api.Rope
}

func bodyOf(r *api.Result) body { return body{r.Reply, r.Rope} }

func (b body) len() int {
	if b.rope != nil {
		return b.rope.Len()
	}
	return len(b.flat)
}

// hash returns HashBytes of the content.
func (b body) hash(seed uint64) uint64 {
	if b.rope != nil {
		return hashRope(seed, b.rope)
	}
	return HashBytes(seed, b.flat)
}

// identity returns a map key that is equal for bodies that share their memory. b must not be empty.
func (b body) identity() any {
	if b.rope != nil {
		return b.rope
	}
	return &b.flat[0]
}

// outlasting returns the body in a form that may be kept for a long time. A small body is copied
// out of the chunk of memory that it shares with other replies.
func (b body) outlasting() body {
	if b.len() > smallReply {
		return b
	}
	return body{flat: clone(b.flat)}
}

// copyReply copies the reply that the machine has just returned.
func (s *State) copyReply(outcome *Outcome) body {
	if outcome.LongReply != nil {
		return body{rope: outcome.LongReply}
	}
	reply := outcome.Reply
	if !s.traits.Metering.isEnabled() || len(reply) <= longReply {
		return body{flat: s.replies.keep(reply)}
	}
	var b api.RopeBuilder
	b.Append(reply)
	return body{rope: b.Rope()}
}

// delivery turns stored results into the results that callers get, which have no ropes. Duplicates
// of one request share one copy of its reply.
type delivery struct {
	withheld func(first byte) []byte // see Metering.WithheldReply
	copies   map[*api.Rope][]byte
}

func (s *State) delivery() delivery { return delivery{withheld: s.traits.Metering.WithheldReply} }

func (d *delivery) result(r api.Result) api.Result {
	switch rope := r.Rope; {
	case rope == nil:
	case rope.Len() > MaxDeliveredBytes && d.withheld(rope.First()) != nil:
		r.Reply = d.withheld(rope.First())
	default:
		if d.copies == nil {
			d.copies = map[*api.Rope][]byte{}
		}
		if d.copies[rope] == nil {
			d.copies[rope] = rope.Bytes()
		}
		r.Reply = d.copies[rope]
	}
	r.Rope = nil
	return r
}

// results converts stored results for their callers. If none of them has a rope, it returns its
// argument, and not a copy.
func (d *delivery) results(stored []api.Result) []api.Result {
	for i := range stored {
		if stored[i].Rope != nil {
			delivered := make([]api.Result, len(stored))
			for i := range stored {
				delivered[i] = d.result(stored[i])
			}
			return delivered
		}
	}
	return stored
}
