package drystone

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/drystone-store/drystone/internal/statemachine"
)

type pair struct{ Key, Value string }

type table struct{ Rows map[string]string }

func (t *table) put(_ *Context, p pair) (string, error) {
	if t.Rows == nil {
		t.Rows = map[string]string{}
	}
	was := t.Rows[p.Key]
	t.Rows[p.Key] = p.Value
	return was, nil
}

func (t *table) get(_ *Context, key string) (string, error) { return t.Rows[key], nil }

func newTable() *App[table] {
	app := New[table]("table")
	Write(app, "put", (*table).put)
	Read(app, "get", (*table).get)
	return app
}

// FuzzCommand: whatever is in the log is answered, equally on each node, and a snapshot holds the
// result.
func FuzzCommand(f *testing.F) {
	app := newTable()
	put := app.operation("put").encode(&pair{"k", "v"})
	f.Add(put)
	f.Add(app.program(1).command())
	f.Fuzz(func(t *testing.T, command []byte) {
		a, b := app.machine(), app.machine()
		for _, m := range []*machine[table]{a, b} {
			m.MustWait(command)
			m.Apply(&statemachine.Context{Op: 1, Members: []uint64{1}}, put)
		}
		command = bytes.Clone(command)
		ctx := &statemachine.Context{Op: 2, Members: []uint64{1}}
		if x, y := a.Apply(ctx, command), b.Apply(ctx, command); !bytes.Equal(x, y) || len(x) == 0 {
			t.Fatalf("%q and %q", x, y)
		}
		var saved bytes.Buffer
		if _, err := a.Snapshot().WriteTo(&saved); err != nil {
			t.Fatal(err)
		}
		c := app.machine()
		if err := c.Restore(&saved); err != nil {
			t.Fatal(err)
		}
		if path, differ := app.state.Differ(a.state, c.state); differ || a.Hash() != c.Hash() {
			t.Fatalf("%s is not restored", path)
		}
	})
}

// An operation that panics leaves no trace, on a node that has it from the log as on one that
// starts with a snapshot. So does a timer.
func TestPanics(t *testing.T) {
	app := newTable()
	Write(app, "first", func(t *table, ctx *Context, keys []string) (string, error) {
		t.put(ctx, pair{"half", "done"})
		return keys[0], nil
	})
	app.Timer(func(t *table, ctx *Context) time.Duration {
		t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
		if ctx.LogTime >= 5*time.Second {
			panic("the timer")
		}
		return 0
	})
	put, first := app.operation("put"), app.operation("first")
	a, b := app.machine(), app.machine()
	a.Members.Timed, b.Members.Timed = true, true
	for op := range uint64(3 * pastCalls) {
		ctx := &statemachine.Context{Op: op + 1, LogTime: op}
		command, want := put.encode(&pair{"k", strings.Repeat("v", int(op%9))}), `"`
		if op%100 == 99 {
			command, want = first.encode(&[]string{}), `"panicked"`
		}
		x, y := a.Apply(ctx, command), b.Apply(ctx, command)
		if !bytes.Equal(x, y) || !strings.Contains(string(x), want) {
			t.Fatalf("op %d: %s and %s", op, x, y)
		}
		if op == 500 {
			var saved bytes.Buffer
			if _, err := a.Snapshot().WriteTo(&saved); err != nil {
				t.Fatal(err)
			}
			if err := b.Restore(&saved); err != nil {
				t.Fatal(err)
			}
		}
	}
	if path, differ := app.state.Differ(a.state, b.state); differ || a.Hash() != b.Hash() {
		t.Errorf("%s differs", path)
	}
	if a.state.Rows["half"] != "" || len(a.state.Rows["ticks"]) != 3*pastCalls {
		t.Errorf("%q", a.state.Rows)
	}
	a.Expire(&statemachine.Context{LogTime: 5000})
	if a.Due() != 65_000 || len(a.state.Rows["ticks"]) != 3*pastCalls {
		t.Errorf("after a timer that panics, it is due at %d, and there were %d", a.Due(),
			len(a.state.Rows["ticks"]))
	}
}

// sorted is a state that only its application can save.
type sorted struct {
	table
	Less func(a, b string) bool
}

// An application that saves its state in a way of its own goes back by that.
func TestPanicsWithSnapshot(t *testing.T) {
	app, frozen := New[sorted]("sorted"), 0
	Write(app, "put", func(s *sorted, ctx *Context, p pair) (string, error) { return s.put(ctx, p) })
	Write(app, "fail", func(s *sorted, _ *Context, _ None) (None, error) {
		clear(s.Rows)
		panic("as it always does")
	})
	func() {
		defer func() {
			if p := fmt.Sprint(recover()); !strings.Contains(p, "Less") {
				t.Errorf("a state that cannot be saved: %s", p)
			}
		}()
		app.Start(Options{Dir: t.TempDir()})
	}()
	app.Snapshot(func(s *sorted) io.WriterTo {
		frozen++
		text, _ := json.Marshal(s.Rows)
		return bytes.NewBuffer(text)
	}, func(s *sorted, from io.Reader) error { return json.NewDecoder(from).Decode(&s.Rows) })
	m := app.machine()
	for op := range uint64(9) {
		name, in := "put", any(&pair{"k", fmt.Sprint(op)})
		if op%3 == 2 {
			name, in = "fail", new(None)
		}
		m.Apply(&statemachine.Context{Op: op + 1}, app.operation(name).encode(in))
		if want := fmt.Sprint(op - op%3/2); m.state.Rows["k"] != want {
			t.Errorf("after op %d it has %v", op, m.state.Rows)
		}
	}
	if frozen != 4 {
		t.Errorf("the state was frozen %d times", frozen)
	}
}

// Whoever hears that there is no result hears that nothing was changed, too.
func TestResultsThatCannotBeSent(t *testing.T) {
	app := newTable()
	mean := func(t *table, ctx *Context, sum float64) (float64, error) {
		t.put(ctx, pair{"half", "done"})
		return sum / float64(len(t.Rows)-1), nil
	}
	Write(app, "mean", mean)
	Read(app, "ask", mean)
	m, ctx := app.machine(), &statemachine.Context{Op: 1}
	reply := m.Apply(ctx, app.operation("mean").encode(new(float64)))
	if !strings.Contains(string(reply), `"panicked"`) || len(m.state.Rows) > 0 {
		t.Errorf("0/0 is answered with %s, and leaves %v", reply, m.state.Rows)
	}
	reply = m.Query(ctx, app.operation("ask").encode(new(float64)))
	if !strings.Contains(string(reply), "the result of ask cannot be sent") {
		t.Errorf("a read of 0/0 is answered with %s", reply)
	}
}

// What JSON cannot say is found when the operation is declared.
func TestTypesThatCannotBeSent(t *testing.T) {
	declare := func(declare func(*App[table])) (said string) {
		defer func() { said = fmt.Sprint(recover()) }()
		declare(newTable())
		return ""
	}
	said := declare(func(app *App[table]) {
		Read(app, "rows", func(*table, *Context, None) (r struct{ Rows map[pair]int }, err error) {
			return r, nil
		})
	})
	if !strings.Contains(said, "the result of rows cannot be sent: JSON has no form for map[") {
		t.Errorf("a result: %s", said)
	}
	said = declare(func(app *App[table]) {
		Read(app, "turn", func(*table, *Context, complex128) (int, error) { return 0, nil })
	})
	if !strings.Contains(said, "the input of turn cannot be sent: JSON has no form for complex128") {
		t.Errorf("an input: %s", said)
	}
}

// Whoever only looks at the state may panic, too.
func TestPanicsOfReads(t *testing.T) {
	app := newTable()
	first := func(t *table, keys []string) bool { return t.Rows[keys[0]] != "" }
	WriteWhen(app, "take", first, func(t *table, _ *Context, keys []string) (string, error) {
		return t.Rows[keys[0]], nil
	})
	Read(app, "first", func(t *table, _ *Context, keys []string) (bool, error) {
		return first(t, keys), nil
	})
	m, ctx := app.machine(), &statemachine.Context{Op: 1}
	take, read := app.operation("take"), app.operation("first")
	if !m.MustWait(take.encode(&[]string{"k"})) || m.MustWait(take.encode(&[]string{})) {
		t.Error("nothing will ever come for a call whose ready panics")
	}
	for _, reply := range [][]byte{
		m.Query(ctx, read.encode(&[]string{})), m.Apply(ctx, take.encode(&[]string{})),
	} {
		if !strings.Contains(string(reply), `"panicked"`) {
			t.Errorf("%s", reply)
		}
	}
}

// later is a release with a new field and a new operation.
type later struct {
	Key, Value string
	Expires    time.Duration
}

// While one member runs an older program, nobody uses what it lacks.
func TestReleases(t *testing.T) {
	old, now := newTable(), New[table]("table")
	Write(now, "put", func(t *table, ctx *Context, p later) (string, error) {
		return t.put(ctx, pair{p.Key, p.Value + p.Expires.String()})
	})
	Write(now, "clear", func(t *table, _ *Context, _ None) (int, error) {
		clear(t.Rows)
		return 0, nil
	})
	upgraded, fails := 0, true
	now.Upgrade(2, func(t *table, _ *Context) {
		upgraded++
		if t.Rows["version"] = "2"; fails {
			panic("not yet")
		}
	})
	a, b := old.machine(), now.machine()
	ctx := &statemachine.Context{Members: []uint64{1, 2, 3}}
	both := func(command []byte) {
		ctx.Op++
		if slices.Contains(ctx.Members, 3) { // as long as it takes part
			a.Apply(ctx, command)
		}
		b.Apply(ctx, command)
	}
	tell := func(p program) { both(p.command()) }
	plain := now.operation("put").encode(&later{"k", "v", 0})
	expiring := now.operation("put").encode(&later{"k", "v", time.Second})
	clearing := now.operation("clear").encode(new(None))
	expect := func(when string, ofPlain, ofOthers byte, old string) {
		t.Helper()
		known := func(command []byte) []byte { return b.known(ctx.Members, command) }
		x, y, z := known(plain), known(expiring), known(clearing)
		if x[0] != ofPlain || y[0] != ofOthers || z[0] != ofOthers || string(z[1:]) != old {
			t.Errorf("%s: %q, %q and %q", when, x, y, z)
		}
	}

	expect("a new cluster", known, known, "")
	tell(old.program(1))
	expect("an old member has told", known, lacked, "node 1")
	tell(now.program(2))
	tell(old.program(3))
	expect("two old members", known, lacked, "nodes 1 and 3")
	lacks := "a release without the operation get runs on node 2"
	if both(plain); b.Members.Lacks != lacks {
		t.Errorf("%q instead of %q", b.Members.Lacks, lacks)
	}
	tell(now.program(1))
	if both(plain); upgraded > 0 || b.Members.Version > 1 {
		t.Errorf("%d upgrades, version %d", upgraded, b.Members.Version)
	}
	ctx.Members = []uint64{1, 2}
	both(plain)
	expect("the old member has left", known, notUpgraded, "")
	if upgraded != 1 || b.state.Rows["version"] != "" {
		t.Errorf("%d upgrades that panicked have left %v", upgraded, b.state.Rows)
	}
	fails = false
	ctx.Members = []uint64{1, 2, 4}
	tell(now.program(4))
	if both(plain); upgraded != 1 || !strings.Contains(b.Warning(), "to version 2 panicked") {
		t.Errorf("%d upgrades, before all can have the mended one; %q", upgraded, b.Warning())
	}
	now.Upgrade(3, nil)
	for node := range uint64(4) {
		tell(now.program(node + 1))
	}
	expect("the upgrade is mended", wellKnown, wellKnown, "")
	if upgraded != 2 || b.context(ctx).Version != 3 || b.state.Rows["version"] != "2" {
		t.Errorf("%d upgrades, version %d, %v", upgraded, b.Members.Version, b.state.Rows)
	}
}

// A release may be the first with a timer. Once that runs, a node without it stops.
func TestNewTimer(t *testing.T) {
	old, now := newTable(), newTable()
	now.Timer(func(t *table, ctx *Context) time.Duration {
		t.put(ctx, pair{"ticks", t.Rows["ticks"] + "."})
		return time.Second
	})
	a, b := old.machine(), now.machine()
	ctx := &statemachine.Context{Members: []uint64{1, 2}}
	put := old.operation("put").encode(&pair{"k", "v"})
	for _, command := range [][]byte{
		put, old.program(1).command(), put, old.program(2).command(), now.program(2).command(), put,
	} {
		ctx.Op++
		a.Apply(ctx, command)
		b.Apply(ctx, command)
		if _, differ := a.app.state.Differ(a.state, b.state); differ || a.Hash() != b.Hash() ||
			a.Op != b.Op || b.Due() > 0 {
			t.Fatalf("after op %d the nodes differ: %v and %v", ctx.Op, a.replicated, b.replicated)
		}
	}
	ctx.Op++
	if b.Apply(ctx, now.program(1).command()); b.Due() != 1000 || b.state.Rows["ticks"] != "." {
		t.Errorf("when all have the timer, it is due at %d, after %q", b.Due(), b.state.Rows["ticks"])
	}
	var saved bytes.Buffer
	if _, err := b.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	if err := a.Restore(&saved); err == nil || !strings.Contains(err.Error(), "runs a timer") {
		t.Errorf("a release without the timer opens the snapshot: %v", err)
	}
	defer func() {
		if recover() == nil {
			t.Error("a release without the timer goes on with the log")
		}
	}()
	a.Apply(ctx, now.program(1).command())
}

// A release may hash the state in another way. It opens what the one before has saved, and nodes
// compare their hashes when all have it.
func TestNewHash(t *testing.T) {
	old, now := newTable(), newTable()
	now.Hash(func(t *table) uint64 { return uint64(len(t.Rows)) })
	now.Upgrade(2, nil)
	a, b := old.machine(), now.machine()
	before := statemachine.New(a, statemachine.Options{})
	after := statemachine.New(b, statemachine.Options{})
	put := old.operation("put").encode(&pair{"k", "v"})
	ctx := &statemachine.Context{Members: []uint64{1, 2}, Version: exactSince}
	a.Apply(ctx, put)
	var saved bytes.Buffer
	if _, err := before.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	if err := after.Restore(&saved); err != nil {
		t.Fatal(err)
	}
	for _, command := range [][]byte{
		old.program(1).command(), old.program(2).command(), now.program(2).command(),
		hashTold{}.command(),
	} {
		a.Apply(ctx, command)
		b.Apply(ctx, command)
	}
	if a.Compared.Hash != b.Compared.Hash {
		t.Errorf("two releases compare %x with %x", a.Compared.Hash, b.Compared.Hash)
	}
	b.Apply(ctx, now.program(1).command())
	b.Apply(ctx, hashTold{}.command())
	if b.Compared.Hash == b.Results || b.Compared.Hash != b.Hash() {
		t.Errorf("when all have one release, they compare %x, not %x", b.Compared.Hash, b.Hash())
	}
}

// A timer that panics each time it runs must not run again because nodes tell of that: they would
// never stop telling.
func TestPanicsAreToldOnce(t *testing.T) {
	app := newTable()
	app.Timer(func(*table, *Context) time.Duration { panic("the timer") })
	m, ctx := app.machine(), &statemachine.Context{Op: 1, Members: []uint64{1}}
	m.Members.Timed = true
	m.Apply(ctx, app.operation("put").encode(&pair{"k", "v"}))
	told := m.reports.take()
	if len(told) != 1 {
		t.Fatalf("a panic of the timer is reported as %v", told)
	}
	command := panicked{told[0], 1}.command()
	m.Foresee(command)
	ctx.Op++
	m.Apply(ctx, command)
	if more := m.reports.take(); len(more) > 0 {
		t.Errorf("after that was told, there is more to tell: %v", more)
	}
	if !m.Panics.has(panicked{told[0], 1}) || len(m.foreseen) > 0 {
		t.Errorf("the state knows of %v, and expects %v", m.Panics.Told, m.foreseen)
	}
}

// Nodes may tell of panics after the state has forgotten them. None stops because of that.
func TestPanicsToldLate(t *testing.T) {
	m := newTable().machine()
	for op := range uint64(panicsMost) {
		m.leaveOut(moment{}, thing{Op: op})
		m.leaveOut(moment{}, thing{Op: op, Task: theTimer})
	}
	for op := range uint64(panicsMost) {
		for _, task := range []task{aCommand, theTimer} {
			told := panicked{thing{Op: op, Task: task}, 1}
			if err := m.Panics.tell(told, []uint64{1}); err != nil {
				t.Fatalf("a late tell of %v: %v", told, err)
			}
		}
	}
	// The first that the state remembers may be the timer of an op whose command it has forgotten.
	m.leaveOut(moment{}, thing{Op: panicsMost})
	told := panicked{thing{Op: m.Panics.Here[0].Op, Task: aCommand}, 1}
	if err := m.Panics.tell(told, []uint64{1}); err != nil {
		t.Errorf("a late tell of %v: %v", told, err)
	}
	for op := range uint64(2 * panicsMost) {
		m.reports.add(thing{Op: op})
	}
	if all := m.reports.take(); len(all) != panicsMost || all[0].Op != panicsMost {
		t.Errorf("%d panics wait to be told, from %v on", len(all), all[0])
	}
}

// A release may word its refusals in another way. Its state is still that of the others.
func TestWordsOfRefusals(t *testing.T) {
	var hashes []uint64
	for _, err := range []*Error{
		{Code: "full", Title: "There is no rom"}, {Code: "full", Title: "There is no room"},
		{Code: "closed", Title: "There is no room"},
	} {
		app := New[table]("table")
		Write(app, "put", func(*table, *Context, pair) (string, error) { return "", err })
		m := app.machine()
		m.Apply(&statemachine.Context{Op: 1}, app.operation("put").encode(&pair{"k", "v"}))
		hashes = append(hashes, m.Hash())
	}
	if hashes[0] != hashes[1] || hashes[0] == hashes[2] {
		t.Errorf("the hashes are %v", hashes)
	}
}

// Other goroutines ask for commands while a snapshot is restored. This is for the race detector.
func TestUnderstandsWhileRestoring(t *testing.T) {
	app := newTable()
	m, command := app.machine(), app.operation("put").encode(&pair{"k", "v"})
	m.Apply(&statemachine.Context{Op: 1}, command)
	var saved bytes.Buffer
	if _, err := m.Snapshot().WriteTo(&saved); err != nil {
		t.Fatal(err)
	}
	asked := make(chan bool)
	go func() { asked <- m.Understands(command) }()
	if err := m.Restore(&saved); err != nil || !<-asked || m.state.Rows["k"] != "v" {
		t.Errorf("restored %v, %v", m.state, err)
	}
}

// What a machine remembers to go back has a bound, also if its calls are short and many, and its
// state takes long to copy.
func TestPastIsBounded(t *testing.T) {
	app := newTable()
	m, command := app.machine(), app.operation("put").encode(&pair{"k", "v"})
	for op := range uint64(1000) {
		m.Apply(&statemachine.Context{Op: op + 1}, command)
		m.past.copying = time.Hour
	}
	took := len(m.past.calls) * (int(unsafe.Sizeof(call{})) + len(command))
	if len(m.past.calls) < 1000 || m.past.bytes < took {
		t.Errorf("%d calls take %d bytes, and count as %d", len(m.past.calls), took, m.past.bytes)
	}
	m.past.bytes = pastBytes
	m.Apply(&statemachine.Context{Op: 1001}, command)
	if len(m.past.calls) > 0 {
		t.Errorf("it remembers %d calls in more bytes than it may", len(m.past.calls))
	}
}
