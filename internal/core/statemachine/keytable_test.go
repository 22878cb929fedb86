package statemachine

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// listRows returns each row as its key and reply.
func listRows(rows keyRows) (list []string) {
	for row := range rows.All() {
		list = append(list, string(row.key())+"="+string(row.reply().flat))
	}
	return list
}

// collidingKey returns keys that all have one hash. Their first word makes a factor of it zero.
func collidingKey(i int) string {
	var key []byte
	for word := mixA ^ Mix(HashString(mixB, ""), 16); len(key) < 8; word >>= 8 {
		key = append(key, byte(word))
	}
	return fmt.Sprintf("%s%08d", key, i)
}

// The table agrees with a list, and so do its snapshots while it changes.
func TestKeyTableModel(t *testing.T) {
	slow.Long(t)
	table, random := newKeyTable(mixB), rand.New(rand.NewPCG(1, 2))
	var want []string
	var frozen keyRows
	var wantFrozen []string
	collided := false
	for step := range uint64(20_000) {
		id := keyID{key: fmt.Sprint("key ", random.IntN(1+random.IntN(200)))}
		if random.IntN(10) == 0 {
			id.key = collidingKey(random.IntN(4))
		}
		at := slices.IndexFunc(want, func(s string) bool { return strings.HasPrefix(s, id.key+"=") })
		row, found := table.find(id, 0, 1)
		if found != (at >= 0) || found && id.key+"="+string(row.reply().flat) != want[at] {
			t.Fatalf("step %d: found is %v for %q, which is at %d", step, found, id.key, at)
		}
		switch n := random.IntN(100); {
		case n < 1:
			if !slices.Equal(listRows(frozen), wantFrozen) {
				t.Fatalf("step %d: a snapshot has changed", step)
			}
			frozen, wantFrozen = table.freeze(), slices.Clone(want)
			table.garbage ^= 2 * maxGarbage // turns compaction on and off
		case n < 20:
			if table.evictOne(1, 1) {
				want = want[1:]
			}
		case n < 30 && found:
			table.remove(row)
			want = slices.Delete(want, at, at+1)
		default:
			if found {
				want = slices.Delete(want, at, at+1)
			}
			size := []int{0, 10, 10, 10, smallReply, smallReply + 1}[random.IntN(6)]
			reply := bytes.Repeat([]byte{byte(step)}, size)
			table.store(id, rowFields{state: api.FateApplied, op: step}, body{flat: reply})
			want = append(want, id.key+"="+string(reply))
		}
		collided = collided || len(table.collided) > 0
	}
	for table.evictOne(1, 1) {
		want = want[1:]
	}
	left := len(want) + table.Len() + btree.Len(&table.chunks) + len(table.byHash) +
		len(table.collided)
	if left != 0 || table.hash != 0 || table.bytes != 0 || table.garbage%(2*maxGarbage) != 0 {
		t.Errorf("the emptied table is %+v", table)
	}
	if !collided {
		t.Error("no keys have collided")
	}
}

// A slot that stays idle must not keep the replaced rows around it in memory.
func TestKeyTableCompacts(t *testing.T) {
	slow.Long(t)
	if size := unsafe.Sizeof(packedRow{}); size > packedRowBytes {
		t.Fatalf("a row takes %d bytes, and counts as %d", size, packedRowBytes)
	}
	table, reply := newKeyTable(mixC), body{flat: make([]byte, smallReply)}
	for i := range 1000 * chunkRows {
		id := keyID{key: "busy"}
		if i%chunkRows == 0 {
			id.key = fmt.Sprint("idle ", i)
		}
		table.store(id, rowFields{state: api.FateApplied}, reply)
	}
	memory := 0
	for _, c := range btree.All(&table.chunks) {
		memory += cap(c.rows)*packedRowBytes + cap(c.data)
	}
	if limit := 3*int(table.bytes) + maxGarbage; memory > limit {
		t.Errorf("rows that count %d bytes take %d, want at most %d", table.bytes, memory, limit)
	}
}
