package planned

import "github.com/drystone-store/drystone/internal/store/redis"

var pubsubCommands = []*redis.Command{
	redis.Row("publish", 3, redis.Writes, redis.NoKeys, planPublish).NotIdempotent(),
}

func planPublish(p *redis.Plan, a [][]byte) {
	c := redis.Publish{Channel: p.StringOf(a[1]), Payload: p.StoredValue(a[2])}
	p.Fail(redis.CheckPublishable(c.Channel))
	redis.AddStep(p, c, func(f *redis.Formatter) {
		if !f.Failed(f.Next()) {
			f.Integer(int64(f.Replies.Receivers()))
		}
	})
}
