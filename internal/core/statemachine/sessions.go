package statemachine

import (
	"cmp"
	"container/list"
	"slices"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
)

// clientSession numbers the requests of one client (thesis §6.3). It belongs to the State with the
// same epoch, and is copied before a change when a snapshot shares it.
type clientSession struct {
	epoch   uint64
	id      uint64 // the op that opened it
	scope   string // whose it is
	usedAt  uint64 // log time of its last request, ms
	acked   uint64 // no number up to here is executed any more
	replies []*sessionReply
	bytes   uint64        // what replies count
	sum     uint64        // of replies' hashes
	place   *list.Element // in clientSessions.byUse
}

// sessionReply is the stored reply of one number, or its fence. It never changes: snapshots share
// it. A session's are ascending by number, and all above acked.
type sessionReply struct {
	seq    uint64
	print  fingerprint
	fenced bool
	index  uint64
	op     uint64
	reply  body
}

// clientSessions are bounded by Settings.MaxSessions.
type clientSessions struct {
	rows btree.Map[uint64, *clientSession] // by id
	// byUse holds the ids, least recently used first. Log time never goes back, so expired ones are in
	// front. The order of those used in one entry does not matter: they expire together.
	byUse   *list.List
	replies uint64 // of all rows
	bytes   uint64
	hash    uint64
}

func (r *sessionReply) bytes() uint64 { return uint64(r.reply.len()) + rowBytes }

func (r *sessionReply) hash() uint64 {
	h := HashBytes(Mix(mixB, r.seq), r.print[:])
	if r.fenced {
		h = Mix(h, mixD)
	}
	return r.reply.hash(Mix(Mix(h, r.index), r.op))
}

func (r *sessionReply) fate() api.Fate {
	if r.fenced {
		return api.Fate{State: api.FateFenced}
	}
	return api.Fate{State: api.FateApplied, Result: api.Result{
		Outcome: api.Applied, Reply: r.reply.flat, Rope: r.reply.rope,
		Index: r.index, Op: r.op, Replayed: true,
	}}
}

func (c *clientSession) hash() uint64 {
	h := HashString(Mix(mixC, c.id), c.scope)
	return Mix(Mix(Mix(h, c.usedAt), c.acked), c.sum)
}

// search returns the place of a number, and whether a reply is there.
func (c *clientSession) search(seq uint64) (int, bool) {
	return slices.BinarySearchFunc(c.replies, seq, func(r *sessionReply, seq uint64) int {
		return cmp.Compare(r.seq, seq)
	})
}

// find returns what is stored under a number, or nil.
func (c *clientSession) find(seq uint64) *sessionReply {
	if i, found := c.search(seq); found {
		return c.replies[i]
	}
	return nil
}

// beyond says whether a number is above the window.
func (c *clientSession) beyond(seq uint64) bool {
	return seq > c.acked && seq-c.acked > SessionWindow
}

// add stores the reply of a number that has none.
func (c *clientSession) add(r *sessionReply) {
	at, found := c.search(r.seq)
	assert(!found && r.seq > c.acked && !c.beyond(r.seq), "a number is stored once, in the window")
	c.replies = slices.Insert(c.replies, at, r)
	c.bytes += r.bytes()
	c.sum += r.hash()
}

// ack frees the replies up to a number, as the request with number seq says. A client cannot know
// the replies to requests that it has not sent yet, so an acknowledgement counts only below its own
// request, or up to the highest stored number. Without the first, a client whose requests were all
// refused, which stores nothing, would reach the end of its window and stay there.
func (c *clientSession) ack(upto, seq uint64) {
	sent := max(seq, 1) - 1
	if n := len(c.replies); n > 0 {
		sent = max(sent, c.replies[n-1].seq)
	}
	upto = min(upto, sent)
	freed := 0
	for freed < len(c.replies) && c.replies[freed].seq <= upto {
		c.bytes -= c.replies[freed].bytes()
		c.sum -= c.replies[freed].hash()
		freed++
	}
	c.replies = slices.Delete(c.replies, 0, freed)
	c.acked = max(c.acked, upto)
}

func newClientSessions() clientSessions { return clientSessions{byUse: list.New()} }

// find returns a live session of this scope, or nil.
func (t *clientSessions) find(id uint64, scope string) *clientSession {
	row, found := btree.Get(&t.rows, id)
	if !found || row.scope != scope {
		return nil
	}
	return row
}

// insert adds a session, the one used last.
func (t *clientSessions) insert(row *clientSession) {
	row.place = t.byUse.PushBack(row.id)
	btree.Set(&t.rows, row.id, row)
	t.count(row)
}

// change changes a session, which is copied before when a snapshot shares it.
func (t *clientSessions) change(row *clientSession, epoch uint64, edit func(*clientSession)) {
	t.discount(row)
	if row.epoch != epoch {
		fork := *row
		fork.epoch, fork.replies = epoch, slices.Clone(row.replies)
		row = &fork
		btree.Set(&t.rows, row.id, row)
	}
	edit(row)
	t.count(row)
}

// remove ends a session, with its replies.
func (t *clientSessions) remove(row *clientSession) {
	t.discount(row)
	btree.Delete(&t.rows, row.id)
	t.byUse.Remove(row.place)
}

// oldest returns the session that was not used for the longest time, or nil.
func (t *clientSessions) oldest() *clientSession {
	front := t.byUse.Front()
	if front == nil {
		return nil
	}
	row, _ := btree.Get(&t.rows, front.Value.(uint64))
	return row
}

func (t *clientSessions) count(row *clientSession) {
	t.replies += uint64(len(row.replies))
	t.bytes += row.bytes
	t.hash += row.hash()
}

func (t *clientSessions) discount(row *clientSession) {
	t.replies -= uint64(len(row.replies))
	t.bytes -= row.bytes
	t.hash -= row.hash()
}

// expireSessions ends all that were not used for Settings.SessionTTLMs. Each is gone for good: ids
// are never used again.
func (s *State) expireSessions() {
	for {
		row := s.clients.oldest()
		if row == nil || s.point.LogTime-row.usedAt < s.settings.SessionTTLMs {
			return
		}
		s.endSession(row)
	}
}

func (s *State) endSession(row *clientSession) {
	s.clients.remove(row)
	s.reportResolved(api.RequestID{Scope: row.scope, Session: row.id})
}

// useSession renews a session and takes the acknowledgement of the request of number seq; nil when
// it is gone.
func (s *State) useSession(id uint64, scope string, ack, seq uint64) *clientSession {
	row := s.clients.find(id, scope)
	if row == nil {
		return nil
	}
	s.clients.change(row, s.epoch, func(own *clientSession) {
		own.usedAt = s.point.LogTime
		own.ack(ack, seq)
		row = own
	})
	s.clients.byUse.MoveToBack(row.place)
	return row
}

// openSession executes an OpenSession.
func (s *State) openSession(scope string, command []byte) (reply []byte, code api.Code) {
	switch {
	case len(command) > 0:
		return nil, api.CodeBadCommand
	case uint64(btree.Len(&s.clients.rows)) >= s.settings.MaxSessions:
		return nil, api.CodeTooManySessions
	}
	s.point.Op++
	s.clients.insert(&clientSession{
		epoch: s.epoch, id: s.point.Op, scope: scope, usedAt: s.point.LogTime,
	})
	return s.sessionInfo(s.point.Op), ""
}

// keepSession executes a KeepSession, and closeSession a CloseSession.
func (s *State) keepSession(scope string, command []byte) (reply []byte, code api.Code) {
	id, err := DecodeSession(command)
	if err != nil {
		return nil, api.CodeBadCommand
	}
	if s.useSession(id, scope, 0, 0) == nil {
		return nil, api.CodeSessionExpired
	}
	s.point.Op++
	return s.sessionInfo(id), ""
}

func (s *State) closeSession(scope string, command []byte) (reply []byte, code api.Code) {
	id, err := DecodeSession(command)
	if err != nil {
		return nil, api.CodeBadCommand
	}
	row := s.clients.find(id, scope)
	if row == nil {
		return nil, api.CodeSessionExpired
	}
	s.endSession(row)
	s.point.Op++
	return nil, ""
}

func (s *State) sessionInfo(id uint64) []byte {
	return EncodeSessionInfo(nil, SessionInfo{Session: id, TTLMs: s.settings.SessionTTLMs})
}
