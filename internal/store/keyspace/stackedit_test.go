package keyspace

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestEditInBulkEqualsEditByItems(t *testing.T) {
	r, bulk, single := rand.New(rand.NewPCG(1, 2)), newTestEditor(), newTestEditor()
	a, b := bulk.CreateStack("l"), single.CreateStack("l")
	for range 1000 {
		for end := End(r.IntN(2)); a.Size() < 500; {
			values := [][]byte{[]byte(strconv.Itoa(r.IntN(20)))}
			bulk.Push(a, end, values)
			single.Push(b, end, values)
		}
		c := Edit{End: End(r.IntN(2)), Skip: r.Uint64N(400), Value: []byte(strconv.Itoa(r.IntN(20)))}
		c.Count, c.OnlyEqual = r.Uint64N(500-c.Skip)>>r.IntN(9), r.IntN(2) == 0
		c.Insert = !c.OnlyEqual && r.IntN(2) == 0
		checkpoint := bulk.Checkpoint()
		if bulk.Edit(a, c); r.IntN(3) == 0 {
			bulk.RollBack(checkpoint)
		} else {
			bulk.Release(checkpoint)
			single.editByItems(b, c)
		}
		if bulk.stacks.hash != single.stacks.hash || bulk.stacks.bytes != single.stacks.bytes ||
			!slices.Equal(slices.Collect(a.Walk(Top, 0)), slices.Collect(b.Walk(Top, 0))) {
			t.Fatalf("the lists differ after %+v", c)
		}
	}
}
