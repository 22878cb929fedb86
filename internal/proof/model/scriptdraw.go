package model

import (
	"strconv"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// scriptArgument is like argument, for the operations on scripts. If zero has any other type, it
// returns zero unchanged.
func (d *RedisDrawer) scriptArgument(zero any) any {
	switch zero.(type) {
	case scripting.Eval:
		return d.eval()
	case scripting.ReadEval:
		return scripting.ReadEval{Eval: d.eval()}
	case scripting.LoadScript:
		return scripting.LoadScript{Text: []byte(oneOf(d, scriptTexts[:]...))}
	case scripting.FindScripts:
		return scripting.FindScripts{Digests: d.several(func() []byte {
			return []byte(oneOf(d, scriptDigests...))
		})}
	}
	return zero
}

func (d *RedisDrawer) eval() scripting.Eval {
	var commands [][]string
	for range 1 + d.Below(4) {
		name, value := d.Name(), string(d.Value())
		commands = append(commands, oneOf(d, [][]string{
			{"GET", name}, {"SET", name, value}, {"INCR", name}, {"DEL", name}, {"LPUSH", name, value},
			{"RPOP", name}, {"ZADD", name, "1", value}, {"SELECT", strconv.Itoa(d.Below(2))},
		}...))
	}
	c := d.Script(commands...)
	c.Role = oneOf(d, c.Role, c.Role, c.Role, operation.Admin, operation.Reader)
	c.Prefix = oneOf(d, "", "", d.Name())
	return c
}

// Script draws an EVAL or EVALSHA that runs some commands, and then may fail or reach a limit. The
// commands are GET, SET, INCR, DEL, LPUSH, RPOP, ZADD with the score 1, and SELECT, each in its
// shortest form.
func (d *RedisDrawer) Script(commands ...[]string) scripting.Eval {
	end := oneOf(d, returnsReplies, ending(d.Below(len(scriptTexts))))
	c := scripting.Eval{Digest: scriptDigests[end], Access: redis.Access{Role: operation.Writer}}
	if c.HasText = d.Below(3) > 0; c.HasText {
		c.Text = []byte(scriptTexts[end])
	}
	for _, command := range commands {
		c.Args = append(c.Args, []byte(strconv.Itoa(len(command))))
		for _, word := range command {
			c.Args = append(c.Args, []byte(word))
		}
	}
	return c
}
