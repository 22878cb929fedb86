package redis

import (
	"strings"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// groupRows has the commands of consumer groups. Reads and claims have the flag Frees, like a
// reserve, so that a full store can drain.
var groupRows = []*row{
	onStream("xgroup|create", -5, Writes, xgroupCreate),
	onStream("xgroup|setid", -5, Writes|Frees, xgroupSetID),
	onStream("xgroup|destroy", 4, Writes|Frees, xgroupDestroy),
	onStream("xgroup|createconsumer", 5, Writes|Frees, xgroupCreateConsumer),
	onStream("xgroup|delconsumer", 5, Writes|Frees, xgroupDelConsumer),
	usage("xgroup", "CREATE <key> <group> <id>|$ [MKSTREAM] [ENTRIESREAD <count>]",
		"SETID <key> <group> <id>|$ [ENTRIESREAD <count>]", "DESTROY <key> <group>",
		"CREATECONSUMER <key> <group> <consumer>", "DELCONSUMER <key> <group> <consumer>"),
	onStream("xinfo|stream", -3, Reads, xinfoStream),
	onStream("xinfo|groups", 3, Reads, xinfoGroups),
	onStream("xinfo|consumers", 4, Reads, xinfoConsumers),
	usage("xinfo", "STREAM <key> [FULL [COUNT <count>]]", "GROUPS <key>", "CONSUMERS <key> <group>"),
	handled(api.GroupsSince, "xreadgroup", -7, Writes|Frees|Blocking, noKeys, xreadgroup).
		withKeys(groupReadKeys).polled(groupReadWait),
	onStream("xack", -4, Writes|Frees, xack),
	onStream("xpending", -3, Reads, xpending),
	onStream("xclaim", -6, Writes|Frees, xclaim),
	onStream("xautoclaim", -6, Writes|Frees, xautoclaim).polled(nil),
	onStream("xsetid", -3, Writes, xsetid),
}

// onStream returns the row of a command whose key follows its name.
func onStream(name string, arity int, f Flags, h handler) *row {
	at := int64(1 + strings.Count(name, "|"))
	return handled(api.GroupsSince, name, arity, f, KeyPositions{at, at, 1}, h)
}

// usage returns the row of a command's HELP.
func usage(name string, subcommands ...string) *row {
	return handled(api.GroupsSince, name+"|help", 2, Reads, noKeys, func(c *call, _ [][]byte) {
		c.replyArray(1 + len(subcommands))
		c.replyStatus(strings.ToUpper(name) + " <subcommand> [<argument> ...], which is one of:")
		for _, line := range subcommands {
			c.replyStatus(line)
		}
	})
}

// Clients match these texts.
const (
	errBusyGroup ReplyError = "BUSYGROUP Consumer Group name already exists"
	errNoStream  ReplyError = "ERR The XGROUP subcommand requires the key to exist. Note that for " +
		"CREATE you may want to use the MKSTREAM option to create an empty stream automatically."
)

func noKeyOrGroup(key, name []byte) ReplyError {
	return ReplyError("NOGROUP No such key '" + Excerpt(key) + "' or consumer group '" +
		Excerpt(name) + "'")
}

// existingGroup returns the group that the first two arguments name.
func existingGroup(c *call, a [][]byte) group {
	g := c.group(a[0], string(a[1]))
	if !g.exists {
		c.rejectIf(true, noKeyOrGroup(a[0], a[1]))
	}
	return g
}

// groupOfStream is like existingGroup, with a separate error for an absent stream.
func groupOfStream(c *call, a [][]byte, noStream ReplyError) group {
	g := c.group(a[0], string(a[1]))
	c.rejectIf(!g.stream.Exists(), noStream)
	c.rejectIf(!g.exists, ReplyError("NOGROUP No such consumer group '"+Excerpt(a[1])+
		"' for key name '"+Excerpt(a[0])+"'"))
	return g
}

func rejectSubcommandIf(c *call, condition bool) {
	if condition {
		parent, name, _ := strings.Cut(strings.ToUpper(c.Name), "|")
		c.rejectIf(true, ReplyError("ERR unknown subcommand or wrong number of arguments for '"+name+
			"'. Try "+parent+" HELP."))
	}
}

// storedName returns the name of a group or a consumer that may be created.
func storedName(c *call, name []byte) string {
	c.require(len(name) <= keyspace.MaxNameBytes, execution.BadRequest)
	return string(name)
}

// positionOptions reads [MKSTREAM] [ENTRIESREAD count].
func positionOptions(c *call, a [][]byte, creates bool) (read int64, makeStream bool) {
	for read = keyspace.UnknownRead; len(a) > 0; a = a[1:] {
		if creates && Is(a[0], "mkstream") {
			makeStream = true
			continue
		}
		rejectSubcommandIf(c, len(a) < 2 || !Is(a[0], "entriesread"))
		read, a = c.Integer(a[1]), a[1:]
		c.rejectIf(read < keyspace.UnknownRead, "ERR value for ENTRIESREAD must be positive or -1")
	}
	return read, makeStream
}

func groupPosition(c *call, g group, argument []byte) string {
	if Is(argument, "$") {
		return g.stream.Head
	}
	id := c.streamID(argument, 0)
	c.check(execution.OK)
	return id.Member()
}

func xgroupCreate(c *call, a [][]byte) {
	read, makeStream := positionOptions(c, a[3:], true)
	g := c.group(a[0], storedName(c, a[1]))
	if !g.stream.Exists() {
		c.rejectIf(!makeStream, errNoStream)
		c.requireCreatable(a[0])
	}
	rejectSubcommandIf(c, len(a) > 6)
	g.LastID, g.Read = groupPosition(c, g, a[2]), read
	c.rejectIf(g.exists, errBusyGroup)
	c.saveGroup(g)
	c.replyStatus("OK")
}

func xgroupSetID(c *call, a [][]byte) {
	read, _ := positionOptions(c, a[3:], false)
	g := groupOfStream(c, a, errNoStream)
	rejectSubcommandIf(c, len(a) > 5)
	if g.Read = read; Is(a[2], "-") || Is(a[2], "+") {
		g.LastID = c.idBound(a[2], false).Member()
	} else {
		g.LastID = groupPosition(c, g, a[2])
	}
	c.saveGroup(g)
	if g.Waiting() > 0 {
		g.stream.WakeConsumers()
	}
	c.replyStatus("OK")
}

func xgroupDestroy(c *call, a [][]byte) {
	g := c.group(a[0], string(a[1]))
	c.rejectIf(!g.stream.Exists(), errNoStream)
	before := g.stream.GroupCount()
	if g.exists {
		g.stream.DeleteGroup(g.Name)
		g.stream.SaveQuietly()
	}
	c.replyInteger(before - g.stream.GroupCount())
}

func xgroupCreateConsumer(c *call, a [][]byte) {
	g, name := groupOfStream(c, a, errNoStream), storedName(c, a[2])
	before := g.ConsumerCount()
	if _, found := g.Consumer(name); !found {
		g.SetConsumer(name, c.logTime())
		c.saveGroup(g)
	}
	c.replyInteger(g.ConsumerCount() - before)
}

func xgroupDelConsumer(c *call, a [][]byte) {
	g := groupOfStream(c, a, errNoStream)
	consumer, found := g.Consumer(string(a[2]))
	pending := consumer.PendingCount()
	if pending < g.PendingCount() {
		c.payForDropping(pending)
	}
	if found {
		g.DeleteConsumer(consumer)
		c.saveGroup(g)
	}
	c.replyInteger(pending)
}

func xack(c *call, a [][]byte) {
	g, ids := c.group(a[0], string(a[1])), a[2:]
	if !g.exists {
		ids = nil
	}
	c.paySteps(len(ids) * pendingSteps)
	for _, id := range ids {
		c.streamID(id, 0)
	}
	c.check(execution.OK)
	before := g.PendingCount()
	for _, id := range ids {
		g.DeletePending(c.streamID(id, 0).Member())
	}
	if g.PendingCount() < before {
		c.saveGroup(g)
		c.acknowledged()
	}
	c.replyInteger(before - g.PendingCount())
}

// xsetid runs XSETID key id [ENTRIESADDED count] [MAXDELETEDID id].
func xsetid(c *call, a [][]byte) {
	const tooSmall = " specified in XSETID is smaller than the "
	last := c.streamID(a[1], 0).Member()
	added := int64(-1)
	maxDeleted := StreamID{}
	for o := a[2:]; len(o) > 0; o = o[2:] {
		c.rejectIf(len(o) < 2, ErrSyntax)
		if Is(o[0], "entriesadded") {
			added = c.Integer(o[1])
			c.rejectIf(added < 0, "ERR entries_added must be positive")
			continue
		}
		c.rejectIf(!Is(o[0], "maxdeletedid"), ErrSyntax)
		maxDeleted = c.streamID(o[1], 0)
		c.rejectIf(last < maxDeleted.Member(), "ERR The ID"+tooSmall+"provided max_deleted_entry_id")
	}
	d := c.dict(keyspace.Stream, a[0])
	c.rejectIf(!d.Exists(), errNoSuchKey)
	c.rejectIf(rankAfter(d, StreamIDOf(last)) < d.Len(),
		"ERR The ID"+tooSmall+"target stream top item")
	if added >= 0 {
		c.rejectIf(added < int64(d.Len()), "ERR The entries_added"+tooSmall+"target stream length")
		d.Added = uint64(added)
	}
	if d.Head = last; maxDeleted != (StreamID{}) {
		d.MaxDeleted = maxDeleted.Member()
	}
	d.SaveQuietly()
	c.replyStatus("OK")
}
