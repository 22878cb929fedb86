package storeresp

import (
	"iter"
	"slices"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/storeresp/stats"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// operations yields the encoded steps of a command group, and then its whole request. Each comes
// with the command name that the slow log shows for it.
func (g commandGroup) operations(request []byte) iter.Seq2[[]byte, string] {
	return func(yield func([]byte, string) bool) {
		step, _ := g.stepRange()
		for _, cmd := range g.commands[g.from:g.to] {
			for ; step < cmd.stepsEnd; step++ {
				if !yield(g.step(step), cmd.stats.Name) {
					return
				}
			}
		}
		switch {
		case g.atomic:
			yield(request, "exec")
		case g.count() == 1:
			yield(request, g.commands[g.from].stats.Name)
		default:
			yield(request, "pipeline")
		}
	}
}

func slowlogCommand() *redis.Command {
	return redis.Container("slowlog", adminRow("slowlog|get", -2, slowlogGet),
		adminRow("slowlog|len", 2, slowlogLen), adminRow("slowlog|reset", 2, slowlogReset),
		adminRow("slowlog|help", 2, slowlogHelp))
}

// adminRow returns the command table's entry for a subcommand that only admins may run, and that
// takes an optional count. The function reply writes the reply. It is called only after all earlier
// commands have been executed, even inside a transaction.
func adminRow(name string, arity int, reply func(c *conn, count int64)) *redis.Command {
	run := func(c *conn, count int64, err error) error {
		if e := c.login.principal.CheckRole(operation.Admin); e != nil {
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
		if e := c.login.principal.CheckRole(operation.Admin); e != nil {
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
		return stats.MaxSlowEntries, nil
	}
	return count, nil
}

func slowlogGet(c *conn, count int64) {
	w, entries := &c.out.Writer, c.server.slow.Newest(count)
	w.Array(len(entries))
	for _, e := range entries {
		w.Array(6)
		w.Integer(e.ID)
		w.Integer(e.UnixSeconds)
		w.Integer(e.Micros)
		words := []string{e.Command, e.Script, e.Key}
		words = slices.DeleteFunc(words, func(word string) bool { return word == "" })
		w.Array(len(words))
		writeStrings(w, append(words, e.Address, e.ClientName)...)
	}
}

func slowlogLen(c *conn, _ int64) {
	c.out.Integer(int64(len(c.server.slow.Newest(stats.MaxSlowEntries))))
}

func slowlogReset(c *conn, _ int64) {
	c.server.slow.Reset()
	c.out.Status("OK")
}

func slowlogHelp(c *conn, _ int64) {
	c.out.Array(3)
	c.out.Status("SLOWLOG GET [<count>]: return this node's newest 10 entries, or count; -1 for all.")
	c.out.Status("SLOWLOG LEN: return the number of entries.")
	c.out.Status("SLOWLOG RESET: delete all entries.")
}
