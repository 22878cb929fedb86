package store

import (
	"github.com/drystone-store/drystone/internal/statemachine"
)

// View is the store as it was at a read whose reply was too large or too costly to be built between
// two entries. It keeps that state in memory. It is not safe for concurrent use, but any goroutine
// may use it while the store changes.
type View struct {
	store Store
	ctx   statemachine.Context
}

func (s *Store) view(ctx *statemachine.Context) *View {
	v := &View{s.fork(), statemachine.Context{Op: ctx.Op, LogTime: ctx.LogTime, Now: ctx.Now}}
	f := &v.store
	f.stacks.index, f.keys.frozen, f.decisions.frozen = nil, true, true
	f.redis, f.allowance = redisState{}, 0
	return v
}

// Query answers a query of Redis, other than ReadExec, without limits. It passes the elements of a
// Range, Find or Scan to each, in place of Reply.Values. If each returns false or stopped returns
// true, the query ends with a code other than OK.
func (v *View) Query(query []byte, each func([]byte) bool, stopped func() bool) Reply {
	o := Redis.Read(query)
	a, err := o.Decode(query)
	if err != nil {
		return Reply{Code: BadRequest}
	}
	v.store.redis.each, v.store.redis.stopped = each, stopped
	return o.Do(&v.store, &v.ctx, a)
}
