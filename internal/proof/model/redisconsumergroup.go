package model

import (
	"fmt"
	"maps"
	"slices"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
)

// The model supports the commands of consumer groups in these forms, on a name that is a stream or
// is absent:
//
//	XGROUP CREATE key group 0|$ MKSTREAM
//	XGROUP SETID key group id
//	XGROUP DESTROY key group
//	XGROUP DELCONSUMER key group consumer
//	XREADGROUP GROUP group consumer COUNT count [NOACK] STREAMS key >|id
//	XACK key group id…
//	XCLAIM key group consumer min-idle id…
//	XAUTOCLAIM key group consumer min-idle start COUNT count
//	XPENDING key group [- + count]

// elements is a Redis reply, or a part of one, in the format of package handlers: a flat list of
// strings, each of which begins with a byte for its type.
type elements = []string

func integer[T int | uint64](n T) elements { return elements{fmt.Sprint(":", n)} }

func bulkID(id string) elements { return elements{"$" + string(redis.StreamIDOf(id).Text())} }

func array(items ...elements) elements {
	return append(elements{fmt.Sprint("*", len(items))}, slices.Concat(items...)...)
}

func replyOf(all elements) (reply execution.Reply) {
	for _, element := range all {
		reply.Values = append(reply.Values, []byte(element))
	}
	return reply
}

// groupCall holds one command of a consumer group while it runs. The command works on copies of its
// stream and its group.
type groupCall struct {
	Group
	stream              *Dict
	key, name           string
	arguments           []string // the arguments after the key and the group's name
	hasStream, hasGroup bool
	logTime             uint64
}

func (r redisRules) newGroupCall(w handlers.Words) *groupCall {
	var a []string
	for _, argument := range w.Arguments {
		a = append(a, string(argument))
	}
	if w.Command == "xreadgroup" {
		a[0] = a[len(a)-2]
	}
	c := &groupCall{key: a[0], name: a[1], arguments: a[2:], logTime: r.ctx.LogTime}
	c.stream, _ = r.dict(keyspace.Stream, c.key)
	c.Group, c.hasGroup = c.stream.Groups[c.name]
	c.hasStream, c.Pending = r.get(c.key) != nil, maps.Collect(maps.All(c.Pending))
	return c
}

func (r redisRules) doToGroup(argument any) execution.Reply {
	if r.ctx.Version < api.GroupsSince { // a stale read at a node that has not applied the upgrade
		return refuse(execution.BadRequest)
	}
	switch w := argument.(type) {
	case handlers.ReadWords:
		return replyOf(r.newGroupCall(w.Words).run(w.Command))
	case handlers.Poll:
		// The model ignores the idle times of consumers. A poll never has to refresh one here, because
		// the tests poll only for new entries, and under the name of a consumer that does not exist.
		if c := r.newGroupCall(w.Words); !c.hasGroup || c.mustWait() {
			return replyOf(c.run(w.Command))
		}
		return execution.Reply{}
	case handlers.AwaitGroup:
		if c := r.newGroupCall(w.Words); w.Polled && !c.hasStream {
			return replyOf(elements{"-UNBLOCKED the stream key no longer exists"})
		} else if w.Polled && !c.hasGroup {
			return replyOf(elements{
				"-NOGROUP the consumer group this client was blocked on no longer exists",
			})
		}
		return r.writeGroup(w.Words)
	}
	return r.writeGroup(argument.(handlers.Words))
}

func (r redisRules) writeGroup(w handlers.Words) execution.Reply {
	c := r.newGroupCall(w)
	reply := replyOf(c.run(w.Command))
	c.stream.Groups = maps.Collect(maps.All(c.stream.Groups))
	if delete(c.stream.Groups, c.name); c.hasGroup {
		c.stream.Groups[c.name] = c.Group
	}
	if c.hasStream { // bypasses Store.change, so WATCH does not notice the write
		r.things.Set(r.ctx.Index, c.key, c.stream)
	} else if c.hasGroup {
		r.save(c.key, c.stream)
	}
	return reply
}

// mustWait reports whether a read of new entries blocks.
func (c *groupCall) mustWait() bool { return c.hasGroup && len(c.stream.undelivered(c.Group)) == 0 }

func (c *groupCall) run(command string) elements {
	if !c.hasGroup {
		return c.runWithoutGroup(command)
	}
	a, before := c.arguments, len(c.Pending)
	switch command {
	case "xgroup|create":
		return elements{"-BUSYGROUP Consumer Group name already exists"}
	case "xgroup|setid":
		c.LastID = drawnID(a[0])
		return elements{"+OK"}
	case "xgroup|destroy":
		c.hasGroup = false
		return integer(1)
	case "xreadgroup":
		return c.read(a[0], drawnNumber(a[2]), a[3] == "NOACK", a[len(a)-1])
	case "xclaim":
		var claimed []elements
		for _, id := range a[2:] {
			claimed = append(claimed, c.claim(drawnID(id), a[0], drawnNumber(a[1]))...)
		}
		return array(claimed...)
	case "xautoclaim":
		return c.autoClaim(a[0], drawnNumber(a[1]), drawnID(a[2]), int(drawnNumber(a[4])))
	case "xpending":
		return c.listPending()
	case "xgroup|delconsumer":
		maps.DeleteFunc(c.Pending, func(_ string, d Delivery) bool { return d.Consumer == a[0] })
	case "xack":
		for _, id := range a {
			delete(c.Pending, drawnID(id))
		}
	}
	return integer(before - len(c.Pending))
}

func (c *groupCall) runWithoutGroup(command string) elements {
	noGroup := fmt.Sprintf("-NOGROUP No such key '%s' or consumer group '%s'", c.key, c.name)
	switch {
	case command == "xgroup|create":
		if c.hasGroup = true; c.arguments[0] == "$" {
			c.LastID = c.stream.Head
		}
		return elements{"+OK"}
	case command == "xack", command == "xgroup|destroy" && c.hasStream:
		return integer(0)
	case command == "xreadgroup":
		return elements{noGroup + " in XREADGROUP with GROUP option"}
	case command == "xclaim", command == "xautoclaim", command == "xpending":
		return elements{noGroup}
	case !c.hasStream:
		return elements{"-ERR The XGROUP subcommand requires the key to exist. Note that for CREATE " +
			"you may want to use the MKSTREAM option to create an empty stream automatically."}
	}
	return elements{"-NOGROUP No such consumer group '" + c.name + "' for key name '" + c.key + "'"}
}

func (c *groupCall) read(consumer string, count uint64, noAck bool, from string) elements {
	var entries []elements
	switch {
	case from != ">":
		for _, id := range c.pendingIDs() {
			if c.Pending[id].Consumer == consumer && id > drawnID(from) && len(entries) < int(count) {
				entries = append(entries, c.redeliver(id, consumer))
			}
		}
	case c.mustWait():
		return elements{"N"}
	default:
		for _, m := range first(c.stream.undelivered(c.Group), count) {
			if c.LastID = m.Name; !noAck {
				c.Pending[m.Name] = Delivery{consumer, c.logTime, 1}
			}
			entries = append(entries, elements{"e" + m.Name + m.Value})
		}
	}
	return append(elements{"M1", "m" + c.key}, array(entries...)...)
}

func (c *groupCall) redeliver(id, consumer string) elements {
	rank := c.stream.rank(id)
	if rank < 0 {
		return array(bulkID(id), elements{"N"})
	}
	c.Pending[id] = Delivery{consumer, c.logTime, c.Pending[id].Count + 1}
	return elements{"e" + id + c.stream.Members[rank].Value}
}

// claim gives a pending entry that has been idle for at least minIdle ms to consumer, and returns
// it. Otherwise it returns nil.
func (c *groupCall) claim(id, consumer string, minIdle uint64) []elements {
	if c.stream.rank(id) < 0 {
		delete(c.Pending, id)
	}
	if d, found := c.Pending[id]; found && d.LogTime+minIdle <= c.logTime {
		return []elements{c.redeliver(id, consumer)}
	}
	return nil
}

func (c *groupCall) autoClaim(consumer string, minIdle uint64, start string, count int) elements {
	var claimed, deleted []elements
	next := ""
	for i, id := range slices.DeleteFunc(c.pendingIDs(), func(id string) bool { return id < start }) {
		if i == 10*count || len(claimed)+len(deleted) == count {
			next = id
			break
		}
		if claimed = append(claimed, c.claim(id, consumer, minIdle)...); c.stream.rank(id) < 0 {
			deleted = append(deleted, bulkID(id))
		}
	}
	return array(bulkID(next), array(claimed...), array(deleted...))
}

func (c *groupCall) listPending() elements {
	var rows, owners []elements
	ids, counts := c.pendingIDs(), map[string]int{}
	for _, id := range ids {
		d := c.Pending[id]
		counts[d.Consumer]++
		rows = append(rows,
			array(bulkID(id), elements{"$" + d.Consumer}, integer(c.logTime-d.LogTime), integer(d.Count)))
	}
	if len(c.arguments) > 0 {
		return array(first(rows, drawnNumber(c.arguments[2]))...)
	} else if len(ids) == 0 {
		return elements{"*4", ":0", "_", "_", "N"}
	}
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		owners = append(owners, elements{"*2", "$" + name, fmt.Sprint("$", counts[name])})
	}
	return array(integer(len(ids)), bulkID(ids[0]), bulkID(ids[len(ids)-1]), array(owners...))
}
