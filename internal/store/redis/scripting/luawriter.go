package scripting

import (
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// luaWriter builds the reply to a script's command as a Lua value. It implements ReplyWriter.
//
// It charges the script for each value before it builds that value. The order of the charges
// decides which limit a script reaches first, so changing it needs a cluster version.
type luaWriter struct {
	state   *lua.State
	resp3   bool // set by redis.setresp
	scratch [32]byte

	open     []openTable // the tables that still lack values, outermost first
	reply    lua.Value
	complete bool // the reply has all its values
	isError  bool // the whole reply is an error, and not just one of its elements
}

// openTable is an array, a set or a map whose values are still being written.
type openTable struct {
	table   *lua.Table
	kind    tableKind
	missing int       // the number of values still to come; a pair of a map counts as two
	key     lua.Value // in a map, the key whose value comes next
}

type tableKind uint8

const (
	arrayTable tableKind = iota
	setTable
	mapTable
)

// takeReply returns the finished reply, and drops the writer's reference to it.
func (w *luaWriter) takeReply() (reply lua.Value, isError bool) {
	if !w.complete {
		panic("a format has left its reply incomplete")
	}
	reply = w.reply
	w.reply = lua.Nil
	return reply, w.isError
}

// reset prepares for the next reply. A limit may have interrupted the previous reply.
func (w *luaWriter) reset() {
	clear(w.open)
	w.open = w.open[:0]
	w.complete = false
	w.isError = false
}

func (w *luaWriter) hasBegun() bool { return w.complete || len(w.open) > 0 }

func (w *luaWriter) IsRESP3() bool { return w.resp3 }

func (w *luaWriter) Scratch() []byte { return w.scratch[:0] }

func (w *luaWriter) Integer(n int64) {
	w.state.Step(elementSteps)
	w.add(lua.Number(float64(n)))
}

func (w *luaWriter) Bulk(b []byte) {
	w.state.Step(elementSteps)
	w.add(newString(w.state, b))
}

func (w *luaWriter) String(text string) { w.Bulk([]byte(text)) }

func (w *luaWriter) Status(text string) {
	w.state.Step(elementSteps)
	w.add(newTaggedTable(w.state, "ok", newString(w.state, []byte(text))))
}

func (w *luaWriter) Error(text string) {
	text = resp.Printable(text)
	w.isError = len(w.open) == 0
	w.state.Step(elementSteps + len(text))
	w.add(newTaggedTable(w.state, "err", newString(w.state, []byte(text))))
}

func (w *luaWriter) Double(digits []byte) {
	if !w.resp3 {
		w.Bulk(digits)
		return
	}
	w.state.Step(elementSteps + floatSteps)
	if redis.IsHardNumeral(digits) {
		w.state.Step(redis.NumeralSteps)
	}
	number, _, _ := redis.ParseDouble(string(digits))
	w.add(newTaggedTable(w.state, "double", lua.Number(number)))
}

func (w *luaWriter) Null() {
	w.state.Step(elementSteps)
	if w.resp3 {
		w.add(lua.Nil)
	} else {
		w.add(lua.False)
	}
}

func (w *luaWriter) NullArray() { w.Null() }

func (w *luaWriter) Array(elements int) {
	w.state.Step(elementSteps)
	w.begin(openTable{table: w.state.NewTable(elements, 0), kind: arrayTable, missing: elements})
}

func (w *luaWriter) Set(elements int) {
	if !w.resp3 {
		w.Array(elements)
		return
	}
	w.state.Step(elementSteps)
	w.begin(openTable{table: w.state.NewTable(0, elements), kind: setTable, missing: elements})
}

func (w *luaWriter) Map(pairs int) {
	if !w.resp3 {
		w.Array(2 * pairs)
		return
	}
	w.state.Step(elementSteps)
	w.begin(openTable{table: w.state.NewTable(0, pairs), kind: mapTable, missing: 2 * pairs})
}

// begin makes a table the destination of the following values. An empty table is finished at once.
func (w *luaWriter) begin(t openTable) {
	if t.missing == 0 {
		w.add(t.finish(w.state))
	} else {
		w.open = append(w.open, t)
	}
}

// add puts a value into the innermost open table. A table that is then full goes into its parent in
// the same way. A value without a parent is the reply.
func (w *luaWriter) add(value lua.Value) {
	for len(w.open) > 0 {
		innermost := &w.open[len(w.open)-1]
		innermost.insert(w.state, value)
		if innermost.missing > 0 {
			return
		}
		value = innermost.finish(w.state)
		*innermost = openTable{}
		w.open = w.open[:len(w.open)-1]
	}
	if w.complete {
		panic("a format has written two replies")
	}
	w.reply = value
	w.complete = true
}

func (t *openTable) insert(s *lua.State, value lua.Value) {
	switch {
	case t.kind == arrayTable:
		s.Append(t.table, value)
	case t.kind == setTable:
		s.Set(t.table, value, lua.True)
	case t.missing%2 == 0:
		t.key = value
	default:
		s.Set(t.table, t.key, value)
	}
	t.missing--
}

// finish returns the table as a script sees it: Redis wraps sets and maps in a tagged table.
func (t *openTable) finish(s *lua.State) lua.Value {
	switch t.kind {
	case setTable:
		return newTaggedTable(s, "set", t.table.Value())
	case mapTable:
		return newTaggedTable(s, "map", t.table.Value())
	}
	return t.table.Value()
}
