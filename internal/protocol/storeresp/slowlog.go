package storeresp

import (
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// Every node applies every write, so the store reports slow operations whichever node or protocol
// has accepted them. The log holds neither the Redis command nor its client. The connection that
// has sent the operation adds both when it gets the result.

const maxSlowEntries = 128

// slowLog holds a node's latest slow operations. It implements execution.Profiler.
type slowLog struct {
	nextID atomic.Int64

	mu      sync.Mutex
	entries []slowEntry // newest first
}

type slowEntry struct {
	id, unixSeconds, micros int64
	hash                    uint64 // of the encoded operation
	redis.Subject
	sender
}

// sender is the origin of an operation. Without an address, command is the operation's name.
type sender struct{ command, address, clientName string }

func (c *conn) sender(command string) sender {
	return sender{command, c.socket.RemoteAddr().String(), c.shown.Load().name}
}

var slowSeed = maphash.MakeSeed()

func (*slowLog) Micros() int64 { return uptime() / int64(time.Microsecond) }

func (l *slowLog) Slow(o *execution.Operation, encoded []byte, micros int64) {
	l.add(slowEntry{
		micros: micros, hash: maphash.Bytes(slowSeed, encoded), Subject: dispatch.SubjectOf(o, encoded),
		sender: sender{command: o.Name},
	})
}

func (l *slowLog) add(e slowEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e.id, e.unixSeconds = l.nextID.Add(1)-1, time.Now().Unix()
	l.entries = slices.Insert(l.entries[:min(len(l.entries), maxSlowEntries-1)], 0, e)
}

// newest returns a copy of at most so many entries.
func (l *slowLog) newest(count int64) []slowEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.entries[:min(count, int64(len(l.entries)))])
}

// setSender completes the oldest entry from an ID on that has a hash and no client.
func (l *slowLog) setSender(fromID int64, hash uint64, s sender) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := len(l.entries) - 1; i >= 0; i-- {
		if e := &l.entries[i]; e.id >= fromID && e.hash == hash && e.address == "" {
			e.sender = s
			return
		}
	}
}

// claimSlow completes the entries that a request has caused. fromID is nextID at its start.
func (c *conn) claimSlow(r *commandGroup, encoded []byte, fromID int64) {
	l := &c.server.slow
	if l.nextID.Load() == fromID {
		return
	}
	unclaimed := map[uint64]int{}
	for _, e := range l.newest(maxSlowEntries) {
		if e.id >= fromID {
			unclaimed[e.hash]++
		}
	}
	claim := func(encoded []byte, command string) {
		if hash := maphash.Bytes(slowSeed, encoded); unclaimed[hash] > 0 {
			unclaimed[hash]--
			l.setSender(fromID, hash, c.sender(command))
		}
	}
	step, _ := r.stepRange()
	for _, cmd := range r.commands[r.from:r.to] {
		for ; step < cmd.stepsEnd; step++ {
			claim(r.step(step), cmd.stats.Name)
		}
	}
	switch {
	case r.atomic:
		claim(encoded, "exec")
	case r.to == r.from+1:
		claim(encoded, r.commands[r.from].stats.Name)
	default:
		claim(encoded, "pipeline")
	}
}

func slowlogCommand() *redis.Command {
	return redis.Container("slowlog", adminRow("slowlog|get", -2, slowlogGet),
		adminRow("slowlog|len", 2, slowlogLen), adminRow("slowlog|reset", 2, slowlogReset),
		adminRow("slowlog|help", 2, slowlogHelp))
}

// adminRow returns a subcommand for admins, with an optional count. It runs after the commands
// before it, also in a transaction.
func adminRow(name string, arity int, reply func(c *conn, count int64)) *redis.Command {
	run := func(c *conn, count int64, err error) error {
		if e := c.principal.CheckRole(operation.Admin); e != nil {
			return e
		} else if err == nil {
			reply(c, count)
		}
		return err
	}
	cmd := local(name, arity, func(p *plan, a [][]byte) {
		c := p.conn
		count, err := parseSlowCount(a[2:])
		p.Format = func(*redis.Formatter) {
			if err := run(c, count, err); err != nil {
				c.out.Error(formatError(err))
			}
		}
		if e := c.principal.CheckRole(operation.Admin); e != nil {
			p.Fail(e)
		}
	})
	runners[cmd] = func(c *conn, a [][]byte) error {
		count, err := parseSlowCount(a[2:])
		return run(c, count, err)
	}
	return cmd
}

func parseSlowCount(a [][]byte) (int64, error) {
	if len(a) == 0 {
		return 10, nil
	}
	count, ok := redis.ParseInteger(a[0])
	switch {
	case len(a) > 1:
		return 0, redis.ReplyError("ERR unknown subcommand or wrong number of arguments for 'get'. " +
			"Try SLOWLOG HELP.")
	case !ok || count < -1:
		return 0, redis.ReplyError("ERR count should be greater than or equal to -1")
	case count == -1:
		return maxSlowEntries, nil
	}
	return count, nil
}

func slowlogGet(c *conn, count int64) {
	w, entries := &c.out, c.server.slow.newest(count)
	w.Array(len(entries))
	for _, e := range entries {
		w.Array(6)
		w.Integer(e.id)
		w.Integer(e.unixSeconds)
		w.Integer(e.micros)
		words := []string{e.command, e.Script, e.Key}
		words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
		w.Array(len(words))
		writeStrings(w, append(words, e.address, e.clientName)...)
	}
}

func slowlogLen(c *conn, _ int64) {
	c.out.Integer(int64(len(c.server.slow.newest(maxSlowEntries))))
}

func slowlogReset(c *conn, _ int64) {
	l := &c.server.slow
	l.mu.Lock()
	l.entries = nil
	l.mu.Unlock()
	c.out.Status("OK")
}

func slowlogHelp(c *conn, _ int64) {
	c.out.Array(3)
	c.out.Status("SLOWLOG GET [<count>]: return this node's newest 10 entries, or count; -1 for all.")
	c.out.Status("SLOWLOG LEN: return the number of entries.")
	c.out.Status("SLOWLOG RESET: delete all entries.")
}
