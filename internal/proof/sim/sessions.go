package sim

import (
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// clientSession is a client session as the clients that share it know it: they number their
// requests together, and so these arrive in any order, through any node.
type clientSession struct {
	scope   string
	id      uint64 // 0: not opened yet
	opening bool
	later   int64    // it is not opened before
	numbers []number // from 1 on
}

// number is what clients know of the request that has a number of their session.
type number uint8

const (
	numberFree  number = iota // it was left out
	numberUsed                // somebody is at it
	numberLost                // nobody knows the outcome
	numberKnown               // the outcome is known
)

// newClientSession is one of a scope of its group's, or of nobody's.
func newClientSession(group int) *clientSession {
	s := &clientSession{}
	if group%2 > 0 {
		s.scope = "u" + strconv.Itoa(group)
	}
	return s
}

// ack is up to where all outcomes are known.
func (s *clientSession) ack() (ack uint64) {
	for ack < uint64(len(s.numbers)) && s.numbers[ack] == numberKnown {
		ack++
	}
	return ack
}

// inSession makes a write one of a session, or about it; false if there is none to be had now.
func (c *clients) inSession(op *operation, i int) bool {
	r, group := &c.random, i%len(c.sessions)
	s := c.sessions[group]
	if s.id == 0 {
		if s.opening || c.world.now < s.later {
			return false
		}
		s.opening = true
		op.session, op.kind, op.command = s, api.OpenSession, nil
		c.keyed(op)
		return true
	}
	n := r.below(64)
	if n >= 4 {
		if op.session, op.seq = s, s.next(r); r.below(64) == 0 {
			op.early = uint64(1 + r.below(4))
		}
		return true
	}
	op.session, op.kind, op.command = s, api.KeepSession, statemachine.EncodeSession(nil, s.id)
	if n == 0 {
		op.kind = api.CloseSession
		c.leaveSession(s)
	}
	return true
}

// next draws the number of the next request in a session.
func (s *clientSession) next(r *random) uint64 {
	if free := slices.Index(s.numbers, numberFree); free >= 0 && r.below(3) == 0 {
		s.numbers[free] = numberUsed
		return uint64(free + 1)
	}
	switch r.below(64) {
	case 0, 1, 2, 3:
		s.numbers = append(s.numbers, numberFree)
	case 4: // about as far as the window goes
		for most := int(s.ack()) + statemachine.SessionWindow - 3 + r.below(6); len(s.numbers) < most; {
			s.numbers = append(s.numbers, numberKnown)
		}
	case 5, 6: // what nobody asked about so far nobody will
		for i, n := range s.numbers {
			if n != numberUsed {
				s.numbers[i] = numberKnown
			}
		}
	}
	s.numbers = append(s.numbers, numberUsed)
	return uint64(len(s.numbers))
}

// leaveSession makes its clients open another one.
func (c *clients) leaveSession(s *clientSession) {
	if group := slices.Index(c.sessions, s); group >= 0 {
		c.sessions[group] = newClientSession(group)
	}
}

// endInSession takes what came of an operation that is about a session, or numbered in one.
func (c *clients) endInSession(op *operation) {
	s := op.session
	if op.code == api.CodeSessionExpired {
		c.leaveSession(s)
	}
	switch {
	case op.kind == api.OpenSession:
		s.opening, s.later = false, c.world.now+c.random.spread(second)
		if op.outcome != api.Applied {
			break
		}
		info, err := statemachine.DecodeSessionInfo(op.result.Reply)
		if err != nil {
			c.world.fail("Wire", "the reply to an OpenSession: %v", err)
		}
		s.id = info.Session
	case op.seq == 0 || op.shared:
	case op.outcome == api.Unknown:
		s.numbers[op.seq-1] = numberLost
	case op.outcome == api.NotApplied && !slices.Contains(hopeless, op.code):
		s.numbers[op.seq-1] = numberFree // for another command
	default:
		s.numbers[op.seq-1] = numberKnown
	}
}
