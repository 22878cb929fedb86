package handlers

import (
	"math"

	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// randomMembers returns the handler of a command like HRANDFIELD key [count [option]]. option is
// the keyword, such as WITHVALUES, that adds the values to the reply. A negative count allows
// duplicates.
func randomMembers(of keyspace.Type, option string) checked.Handler {
	return func(c *checked.Call, a [][]byte) {
		if len(a) == 1 {
			randomMember(c, c.Dict(of, a[0]))
			return
		}
		wanted, withValues := c.SampleCount(a[1]), len(a) == 3 && redis.Is(a[2], option)
		count := int(min(max(wanted, -wanted), math.MaxInt))
		c.Expect(len(a) == 2 || withValues, redis.ErrSyntax)
		c.Expect(!withValues || max(wanted, -wanted) <= math.MaxInt64/2, "ERR value is out of range")
		d := c.Dict(of, a[0])
		if wanted > 0 || !d.Exists() {
			count = min(count, d.Len())
		}
		c.ReplyMembers(of, count, withValues, c.Sample(d, count, wanted > 0))
	}
}

func randomMember(c *checked.Call, d *keyspace.Dict) {
	for member := range c.Sample(d, min(1, d.Len()), false) {
		c.ReplyString(member)
		return
	}
	c.ReplyNull()
}

// sInterCard runs SINTERCARD numkeys key… [LIMIT limit].
func sInterCard(c *checked.Call, a [][]byte) {
	count := c.IntegerAtLeast(1, a[0], redis.ErrNoKeys)
	c.Expect(count < int64(len(a)), "ERR Number of keys can't be greater than number of args")
	limit, sources := readLimitOption(c, a[1+count:]), c.Sources(a[1:1+count])
	for _, s := range sources {
		c.Require(!s.Exists() || s.Type() == keyspace.Set, execution.WrongType)
	}
	c.ReplyInt64(c.CountCommon(sources, limit))
}
