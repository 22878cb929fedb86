package planned

import (
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// planZStore plans ZUNIONSTORE and ZINTERSTORE.
func planZStore(intersect bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c := redis.CombineScored{To: p.StringOf(a[1]), Intersect: intersect}
		if c.From, a = p.SourceNames(a[2:]); p.Err == nil {
			p.CombineOptions(&c, a, false)
			redis.AddStep(p, c, formatSize)
			checkTypesFirst(p, c.From, keyspace.SortedSet, keyspace.Set)
		}
	}
}
