package storeresp

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/pubsub"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// PUBSUB and the reply to PUBLISH count the subscribers of this node alone.

// Receivers returns how many subscriptions at this node have received the message of the last step,
// which is a PUBLISH.
func (f *formatter) Receivers() int {
	c, step := f.conn, f.batch.step(f.step-1)
	return c.server.hub.Receivers(c.call.Result.Op, dispatch.StepOf(step).Names(step)[0])
}

func pubsubCommand() *redis.Command {
	forReaders := func(name string, arity int, reply func(*plan, [][]byte)) *redis.Command {
		return local("pubsub|"+name, arity, func(p *plan, a [][]byte) {
			if e := p.conn.login.principal.CheckRole(operation.Reader); e != nil {
				p.Fail(e)
			} else {
				reply(p, a[2:])
			}
		})
	}
	return redis.Container("pubsub", forReaders("channels", -2, pubsubChannels),
		forReaders("numsub", -2, pubsubNumSub), forReaders("numpat", 2, pubsubNumPat))
}

// topicNames returns the sorted names of the channels that have subscribers and lie within the
// token's prefix. If patterns is true, it returns such patterns instead. It claims the memory for
// the names, and for a reply that lists them.
func (p *plan) topicNames(patterns bool) (names []string) {
	c, bytes := p.conn, 0
	each := func(visit func(name string)) {
		c.server.hub.Each(func(t pubsub.Topic) {
			if t.IsPattern == patterns && strings.HasPrefix(t.Scope(), c.login.principal.Prefix) {
				visit(t.Name)
			}
		})
	}
	if each(func(name string) { bytes += len(name) + itemBytes }); bytes > resp.FreeBytes {
		if p.Fail(c.admit(resp.Size{Held: bytes / 2})); p.Err != nil {
			return nil
		}
	}
	each(func(name string) { names = append(names, name) })
	slices.Sort(names)
	return slices.Compact(names)
}

// maxListSteps bounds the work of PUBSUB CHANNELS: the total length of the channel names,
// multiplied by the length of the pattern from its first wildcard on.
const maxListSteps = 128 << 20

func pubsubChannels(p *plan, a [][]byte) {
	pattern := []byte("*")
	if len(a) > 1 {
		p.Fail(redis.ReplyError("ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. " +
			"Try PUBSUB HELP."))
	} else if len(a) == 1 {
		pattern = a[0]
	}
	if len(pattern) > redis.MaxPatternBytes {
		p.Fail(errLongPattern)
		return
	}
	steps, wildcards := 0, len(pattern)-len(redis.ChannelPrefix(pattern))
	names := slices.DeleteFunc(p.topicNames(false), func(name string) bool {
		steps += wildcards * len(name)
		return steps > maxListSteps || !redis.MatchGlob(pattern, name)
	})
	if steps > maxListSteps {
		p.Fail(redis.ReplyError("ERR the pattern is too long for so many channels: its bytes times " +
			"theirs may be at most 128 MiB"))
	}
	p.local.Array(len(names))
	writeStrings(p.local, names...)
}

func pubsubNumSub(p *plan, channels [][]byte) {
	p.local.Array(2 * len(channels))
	for _, channel := range channels {
		if e := p.conn.login.principal.CheckName(string(channel)); e != nil {
			p.Fail(e)
			return
		}
		p.local.Bulk(channel)
		p.local.Integer(int64(p.conn.server.hub.Subscribers(string(channel))))
	}
}

func pubsubNumPat(p *plan, _ [][]byte) { p.local.Integer(int64(len(p.topicNames(true)))) }
