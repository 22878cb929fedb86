package application

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"
)

type (
	plainLine struct{ Count int32 }
	namedLine struct {
		Count int64
		Name  string
	}
	basket[Line any] struct {
		Name  string
		Lines []Line
	}
)

// newBasketRollout returns a rollout whose new release changes the lines of a basket.
func newBasketRollout(t *testing.T) *rollout {
	r := newRollout(t)
	r.next = newTable()
	write(r.old, "buy", func(*table, Context, basket[plainLine]) (bool, error) { return true, nil })
	write(r.next, "buy", func(*table, Context, basket[namedLine]) (bool, error) { return true, nil })
	r.m = r.next.NewMachine()
	return r
}

// send makes a basket with one line the write whose refusal r.expect checks.
func (r *rollout) send(line namedLine) *rollout {
	o := r.next.Operation("buy")
	r.refusal = func() string {
		ask := func(query []byte) []byte { return r.m.Query(&r.ctx, query).Reply }
		command := o.Encode(&basket[namedLine]{"anna", []namedLine{line}})
		if refused := r.m.instance.admitFunc(o)(command, ask); refused != nil {
			return refused.Detail
		}
		return ""
	}
	return r
}

// startWithoutShapes announces a release as a node of drystone 0.12 does.
func (r *rollout) startWithoutShapes(app *App, nodes ...uint64) {
	for _, node := range nodes {
		var announced release
		if err := releaseType.Decode(app.Announcement(node)[1:], &announced); err != nil {
			r.t.Fatal(err)
		}
		for key := range announced.Operations {
			if strings.HasPrefix(key, shapePrefix) {
				delete(announced.Operations, key)
			}
		}
		r.apply(releaseType.Append([]byte{kindAnnounce}, &announced)...)
	}
}

func TestShapesGateNestedFieldsAndNumbers(t *testing.T) {
	r := newBasketRollout(t)
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1)
	r.send(namedLine{Count: 1<<31 - 1}).expect("")
	r.send(namedLine{Count: 1 << 31}).expect("runs on nodes 2 and 3")
	r.send(namedLine{Name: "tea"}).expect("runs on nodes 2 and 3")
	if want := "a release without all fields of buy runs on nodes 2 and 3"; r.m.Members.Lacks != want {
		t.Errorf("the status is %q, want %q", r.m.Members.Lacks, want)
	}
	r.start(r.next, 2, 3)
	r.expect("")
	if r.m.Members.Lacks != "" || !r.m.instance.isFullySupported("buy") {
		t.Errorf("after the rollout, the status is %q, or each write needs a query", r.m.Members.Lacks)
	}
	r.start(r.old, 3)
	r.expect("runs on node 3")
}

// The shapes of the previous release outlast its announcements, and a restart.
func TestShapesAreHeld(t *testing.T) {
	r := newBasketRollout(t)
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1)
	r.apply(kindHold, 1)
	r.start(r.next, 2, 3)
	restarted := r.next.NewMachine()
	if err := restarted.Restore(snapshotOf(t, r.m)); err != nil {
		t.Fatal(err)
	}
	r.m = restarted
	r.send(namedLine{Name: "tea"}).expect("upgrades are held")
	r.apply(kindHold, 0)
	r.expect("")
}

// A hold that has begun under drystone 0.12 keeps the first shapes that the members announce.
func TestShapesAreHeldSince012(t *testing.T) {
	r := newBasketRollout(t)
	r.startWithoutShapes(r.old, 1, 2, 3)
	r.apply(kindHold, 1)
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 1, 2, 3)
	r.send(namedLine{Name: "tea"}).expect("upgrades are held")
}

// Beside nodes of drystone 0.12 with the same types, a write needs no query, and nothing lacks.
func TestShapesBeside012(t *testing.T) {
	r := newBasketRollout(t)
	r.startWithoutShapes(r.next, 1, 2, 3)
	r.start(r.next, 1)
	r.send(namedLine{Name: "tea"}).expect("")
	if r.m.Members.Lacks != "" || !r.m.instance.isFullySupported("buy") {
		t.Errorf("the status is %q, or each write needs a query", r.m.Members.Lacks)
	}
}

// A node whose inputs all fit the other members' shapes needs no query for each write.
func TestShapesOfOlderNode(t *testing.T) {
	r := newBasketRollout(t)
	r.m = r.old.NewMachine()
	r.start(r.old, 1, 2, 3)
	r.start(r.next, 2, 3)
	command := r.old.Operation("buy").Encode(&basket[plainLine]{})
	if reply := r.m.support(r.ctx.Members, command); !bytes.Equal(reply, []byte{fullySupported}) {
		t.Errorf("the verdict is %v", reply)
	}
}

// The text of a shape is a stored format, and must be the same on every machine.
func TestShapeText(t *testing.T) {
	type input struct {
		Count int
		Rows  map[[2]uint8]*[1]float32
	}
	o := write(newTable(), "put", func(*table, Context, input) (bool, error) { return true, nil })
	const want = `shape of put [{"kind":"{","fields":{"Count":1,"Rows":2}},` +
		`{"kind":"i","number":"int64"},{"kind":"m(2u)*[f","key":["uint8","uint8"],"value":3},` +
		`{"kind":"*[f","value":4},{"kind":"[f","length":1,"value":5},{"kind":"f","number":"float32"}]`
	if got := o.shapeKey(); got != want {
		t.Errorf("got %s", got)
	}
	announced := map[string][]string{want: nil, "shape of putter []": nil}
	if got := shapesIn(announced, "put"); !slices.Equal(got, []string{o.shape}) {
		t.Errorf("the shapes of put are %q", got)
	}
}

// The types of a state do not matter if the service saves it by itself.
func TestTypeChangesOfCustomSnapshots(t *testing.T) {
	old, next, unsaved := New[basket[namedLine]]("a"), New[basket[plainLine]]("a"), New[func()]("a")
	if len(next.TypeChanges(old)) == 0 {
		t.Error("a removed field is not reported")
	}
	next.Freeze = func(any) io.WriterTo { return nil }
	if findings := append(next.TypeChanges(old), unsaved.TypeChanges(old)...); len(findings) > 0 {
		t.Errorf("got %q", findings)
	}
}
