package handlers

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/checked"
)

// groupRows declares the commands of consumer groups. XREADGROUP and the claim commands have the
// flag Frees, which lets them run when the store is at its quota. As with a reserve, workers need
// that to drain a full store.
var groupRows = []*row{
	onStream("xgroup|create", -5, redis.Writes, xgroupCreate),
	onStream("xgroup|setid", -5, redis.Writes|redis.Frees, xgroupSetID),
	onStream("xgroup|destroy", 4, redis.Writes|redis.Frees, xgroupDestroy),
	onStream("xgroup|createconsumer", 5, redis.Writes|redis.Frees, xgroupCreateConsumer),
	onStream("xgroup|delconsumer", 5, redis.Writes|redis.Frees, xgroupDelConsumer),
	usage("xgroup", "CREATE <key> <group> <id>|$ [MKSTREAM] [ENTRIESREAD <count>]",
		"SETID <key> <group> <id>|$ [ENTRIESREAD <count>]", "DESTROY <key> <group>",
		"CREATECONSUMER <key> <group> <consumer>", "DELCONSUMER <key> <group> <consumer>"),
	onStream("xinfo|stream", -3, redis.Reads, xinfoStream),
	onStream("xinfo|groups", 3, redis.Reads, xinfoGroups),
	onStream("xinfo|consumers", 4, redis.Reads, xinfoConsumers),
	usage("xinfo", "STREAM <key> [FULL [COUNT <count>]]", "GROUPS <key>", "CONSUMERS <key> <group>"),
	handled(api.GroupsSince, "xreadgroup", -7, redis.Writes|redis.Frees|redis.Blocking, redis.NoKeys,
		xreadgroup).
		withKeys(groupReadKeys).polled(groupReadWait),
	onStream("xack", -4, redis.Writes|redis.Frees, xack),
	onStream("xpending", -3, redis.Reads, xpending),
	onStream("xclaim", -6, redis.Writes|redis.Frees, xclaim),
	onStream("xautoclaim", -6, redis.Writes|redis.Frees, xautoclaim).polled(nil),
	onStream("xsetid", -3, redis.Writes, xsetid),
}

// onStream returns the row of a stream command whose only key directly follows the name of the
// command or subcommand.
func onStream(name string, arity int, f redis.Flags, h checked.Handler) *row {
	at := int64(1 + strings.Count(name, "|"))
	return handled(api.GroupsSince, name, arity, f, redis.KeyPositions{First: at, Last: at, Step: 1},
		h)
}

// usage returns the row of the HELP subcommand of the named command.
func usage(name string, subcommands ...string) *row {
	return handled(api.GroupsSince, name+"|help", 2, redis.Reads, redis.NoKeys,
		func(c *checked.Call, _ [][]byte) {
			c.ReplyArray(1 + len(subcommands))
			c.ReplyStatus(strings.ToUpper(name) + " <subcommand> [<argument> ...], which is one of:")
			for _, line := range subcommands {
				c.ReplyStatus(line)
			}
		})
}

// Clients match the text of these errors.
const (
	errBusyGroup redis.ReplyError = "BUSYGROUP Consumer Group name already exists"
	errNoStream  redis.ReplyError = "ERR The XGROUP subcommand requires the key to exist. " +
		"Note that for CREATE you may want to use the MKSTREAM option to create an empty stream " +
		"automatically."
)

func noKeyOrGroup(key, name []byte) redis.ReplyError {
	return redis.ReplyError("NOGROUP No such key '" + redis.Excerpt(key) + "' or consumer group '" +
		redis.Excerpt(name) + "'")
}

// existingGroup returns the consumer group that a[0] (the stream) and a[1] (the group) name. It
// rejects the command if the group does not exist.
func existingGroup(c *checked.Call, a [][]byte) checked.Group {
	g := c.Group(a[0], string(a[1]))
	if !g.Exists {
		c.RejectIf(true, noKeyOrGroup(a[0], a[1]))
	}
	return g
}

// groupOfStream is like existingGroup, but rejects the command with the error noStream if the
// stream itself is missing.
func groupOfStream(c *checked.Call, a [][]byte, noStream redis.ReplyError) checked.Group {
	g := c.Group(a[0], string(a[1]))
	c.RejectIf(!g.Stream.Exists(), noStream)
	c.RejectIf(!g.Exists, redis.ReplyError("NOGROUP No such consumer group '"+redis.Excerpt(a[1])+
		"' for key name '"+redis.Excerpt(a[0])+"'"))
	return g
}

func rejectSubcommandIf(c *checked.Call, condition bool) {
	if condition {
		parent, name, _ := strings.Cut(strings.ToUpper(c.Name), "|")
		c.RejectIf(true, redis.ReplyError(
			"ERR unknown subcommand or wrong number of arguments for '"+name+
				"'. Try "+parent+" HELP."))
	}
}

// storedName returns the name of a consumer group or a consumer as a string. The command may store
// the name, so storedName rejects one that is too long.
func storedName(c *checked.Call, name []byte) string {
	c.Require(len(name) <= keyspace.MaxNameBytes, execution.BadRequest)
	return string(name)
}

// positionOptions reads [MKSTREAM] [ENTRIESREAD count].
func positionOptions(c *checked.Call, a [][]byte, creates bool) (read int64, makeStream bool) {
	for read = keyspace.UnknownRead; len(a) > 0; a = a[1:] {
		if creates && redis.Is(a[0], "mkstream") {
			makeStream = true
			continue
		}
		rejectSubcommandIf(c, len(a) < 2 || !redis.Is(a[0], "entriesread"))
		read, a = c.Integer(a[1]), a[1:]
		c.RejectIf(read < keyspace.UnknownRead, "ERR value for ENTRIESREAD must be positive or -1")
	}
	return read, makeStream
}

func groupPosition(c *checked.Call, g checked.Group, argument []byte) string {
	if redis.Is(argument, "$") {
		return g.Stream.Head
	}
	id := c.StreamID(argument, 0)
	c.Check(execution.OK)
	return id.Member()
}

func xgroupCreate(c *checked.Call, a [][]byte) {
	read, makeStream := positionOptions(c, a[3:], true)
	g := c.Group(a[0], storedName(c, a[1]))
	if !g.Stream.Exists() {
		c.RejectIf(!makeStream, errNoStream)
		c.RequireCreatable(a[0])
	}
	rejectSubcommandIf(c, len(a) > 6)
	g.LastID, g.Read = groupPosition(c, g, a[2]), read
	c.RejectIf(g.Exists, errBusyGroup)
	c.SaveGroup(g)
	c.ReplyStatus("OK")
}

func xgroupSetID(c *checked.Call, a [][]byte) {
	read, _ := positionOptions(c, a[3:], false)
	g := groupOfStream(c, a, errNoStream)
	rejectSubcommandIf(c, len(a) > 5)
	if g.Read = read; redis.Is(a[2], "-") || redis.Is(a[2], "+") {
		g.LastID = c.StreamIDBound(a[2], false).Member()
	} else {
		g.LastID = groupPosition(c, g, a[2])
	}
	c.SaveGroup(g)
	if g.Waiting() > 0 {
		g.Stream.WakeConsumers()
	}
	c.ReplyStatus("OK")
}

func xgroupDestroy(c *checked.Call, a [][]byte) {
	g := c.Group(a[0], string(a[1]))
	c.RejectIf(!g.Stream.Exists(), errNoStream)
	before := g.Stream.GroupCount()
	if g.Exists {
		g.Stream.DeleteGroup(g.Name)
		g.Stream.SaveQuietly()
	}
	c.ReplyInteger(before - g.Stream.GroupCount())
}

func xgroupCreateConsumer(c *checked.Call, a [][]byte) {
	g, name := groupOfStream(c, a, errNoStream), storedName(c, a[2])
	before := g.ConsumerCount()
	if _, found := g.Consumer(name); !found {
		g.SetConsumer(name, c.LogTime())
		c.SaveGroup(g)
	}
	c.ReplyInteger(g.ConsumerCount() - before)
}

func xgroupDelConsumer(c *checked.Call, a [][]byte) {
	g := groupOfStream(c, a, errNoStream)
	consumer, found := g.Consumer(string(a[2]))
	pending := consumer.PendingCount()
	if pending < g.PendingCount() {
		c.PayForDeletingPending(pending)
	}
	if found {
		g.DeleteConsumer(consumer)
		c.SaveGroup(g)
	}
	c.ReplyInteger(pending)
}

func xack(c *checked.Call, a [][]byte) {
	g, ids := c.Group(a[0], string(a[1])), a[2:]
	if !g.Exists {
		ids = nil
	}
	c.PaySteps(len(ids) * checked.PendingSteps)
	for _, id := range ids {
		c.StreamID(id, 0)
	}
	c.Check(execution.OK)
	before := g.PendingCount()
	for _, id := range ids {
		g.DeletePending(c.StreamID(id, 0).Member())
	}
	if g.PendingCount() < before {
		c.SaveGroup(g)
		c.MarkAcknowledged()
	}
	c.ReplyInteger(before - g.PendingCount())
}

// xsetid runs XSETID key id [ENTRIESADDED count] [MAXDELETEDID id].
func xsetid(c *checked.Call, a [][]byte) {
	const tooSmall = " specified in XSETID is smaller than the "
	last := c.StreamID(a[1], 0).Member()
	added := int64(-1)
	maxDeleted := redis.StreamID{}
	for o := a[2:]; len(o) > 0; o = o[2:] {
		c.RejectIf(len(o) < 2, redis.ErrSyntax)
		if redis.Is(o[0], "entriesadded") {
			added = c.Integer(o[1])
			c.RejectIf(added < 0, "ERR entries_added must be positive")
			continue
		}
		c.RejectIf(!redis.Is(o[0], "maxdeletedid"), redis.ErrSyntax)
		maxDeleted = c.StreamID(o[1], 0)
		c.RejectIf(last < maxDeleted.Member(), "ERR The ID"+tooSmall+"provided max_deleted_entry_id")
	}
	d := c.Dict(keyspace.Stream, a[0])
	c.RejectIf(!d.Exists(), redis.ErrNoSuchKey)
	c.RejectIf(redis.RankAfter(d, redis.StreamIDOf(last)) < d.Len(),
		"ERR The ID"+tooSmall+"target stream top item")
	if added >= 0 {
		c.RejectIf(added < int64(d.Len()), "ERR The entries_added"+tooSmall+"target stream length")
		d.Added = uint64(added)
	}
	if d.Head = last; maxDeleted != (redis.StreamID{}) {
		d.MaxDeleted = maxDeleted.Member()
	}
	d.SaveQuietly()
	c.ReplyStatus("OK")
}
