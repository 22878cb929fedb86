package model

import (
	"iter"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// In returns the Redis database with that number in the same cluster, and creates it on first use.
// The store that NewStore returned is database 0.
func (s *Store) In(database int) *Store {
	if s.databases == nil {
		s.databases = &[operation.Databases]*Store{s}
	}
	if s.databases[database] == nil {
		s.databases[database] = NewStore()
		s.databases[database].databases = s.databases
	}
	return s.databases[database]
}

// of returns the database that an encoded operation names, or else s.
func (s *Store) of(encoded []byte) *Store {
	if database := operation.DatabaseOf(encoded); database != 0 {
		return s.In(database)
	}
	return s
}

// Databases yields the databases that have been used, in order.
func (s *Store) Databases() iter.Seq2[int, *Store] {
	return func(yield func(int, *Store) bool) {
		for n, database := range s.In(0).databases {
			if database != nil && !yield(n, database) {
				return
			}
		}
	}
}

// checkpoint returns a function that restores all databases to the state that they have now.
func (s *Store) checkpoint() (restore func()) {
	var all []func()
	for _, d := range s.Databases() {
		all = append(all, d.things.Checkpoint(), d.changed.Checkpoint(), d.scripts.Checkpoint())
	}
	used := *s.databases
	return func() {
		*s.databases = used
		for _, restore := range all {
			restore()
		}
	}
}

func (r redisRules) flush() execution.Reply {
	if r.ctx.Version >= api.FlushGuardSince && r.Store == r.In(0) {
		for _, thing := range r.All(r.ctx.Index) {
			s, isStack := thing.(*Stack)
			if isStack && !s.Transient && len(s.Items)+len(s.Leases)+len(s.Delayed)+len(s.Parked) > 0 {
				return redis.ErrQueuedJobs.Reply()
			}
		}
	}
	if r.ctx.Version >= api.NativeKeysSince && r.Store == r.In(0) {
		for name := range r.All(r.ctx.Index) {
			if r.isNativeKey(name) || r.hasSettings(name) {
				return redis.ErrNativeState.Reply()
			}
		}
	}
	r.deleteAll()
	return execution.Reply{}
}

func (r redisRules) deleteAll() {
	for name := range r.All(r.ctx.Index) {
		if !r.isDecision(name) {
			r.put(name, nil)
		}
	}
}

func (r redisRules) flushAll() execution.Reply {
	for _, database := range r.Databases() {
		redisRules{database, r.ctx, r.draws}.deleteAll()
	}
	return execution.Reply{}
}

// database draws the number of a database, which is usually 0.
func (d *RedisDrawer) database() int {
	if d.Version < api.DatabasesSince {
		return 0
	}
	return oneOf(d, 0, 0, 0, 0, 0, 1, 1, operation.Databases-1)
}
