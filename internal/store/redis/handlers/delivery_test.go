package handlers_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// oversized is more than the default limit on a reply.
const oversized = execution.MaxReplyBytes + 1<<20

// storeThenLower executes requests at the previous cluster version with the highest limit on
// values, and then returns to the default limit.
func storeThenLower(s *redistest.Store, requests ...any) {
	s.Ctx.Version = api.DeliverySince - 1
	s.Ctx.Settings.MaxValueBytes = api.MaxRequestBytes
	for _, request := range requests {
		s.MustDo(request)
	}
	s.Ctx.Settings = api.DefaultSettings()
}

func entryOf(values ...[]byte) redis.AddEntry {
	return redis.AddEntry{
		TrimStream: redis.TrimStream{Name: "s"}, Generate: redis.GenerateSeq, Values: values,
	}
}

// tryAndUndo returns the code and the size of a request's reply, and leaves the data as it was.
func tryAndUndo(s *redistest.Store, request any) (execution.Code, int) {
	s.X.Begin(&s.Ctx)
	before := s.X.Checkpoint()
	r := s.Execute(request)
	s.X.RollBack(before)
	return r.Code, r.ResultBytes()
}

func TestDeliveryOfAnOversizedElement(t *testing.T) {
	slow.Long(t)
	s, large := redistest.NewStore(t), make([]byte, oversized)
	pending := groupWords("xclaim s g a 0 0-1 force justid")
	storeThenLower(s, entryOf(nil, large), groupWords("xgroup|create s g 0"), pending,
		native.Push{Stack: "list", End: keyspace.Top, Values: [][]byte{large}},
		redis.SetMembers{Typed: redis.Typed{Name: "set", Type: keyspace.Set}, Elements: [][]byte{large}},
		redis.SetMembers{
			Typed: redis.Typed{Name: "hash", Type: keyspace.Hash}, Elements: [][]byte{[]byte("f"), large},
		})
	read := redis.ReadStreams{From: []redis.Position{{Name: "s"}}}
	readOnly := scripting.ReadEval{Eval: redistest.ScriptOf("return call('xrange', 's', '-', '+')")}
	for name, request := range map[string]any{
		"XREADGROUP": groupWords("xreadgroup group g b streams s >"),
		"history":    groupWords("xreadgroup group g a streams s 0"),
		"XCLAIM":     groupWords("xclaim s g b 0 0-1"),
		"XAUTOCLAIM": groupWords("xautoclaim s g b 0 0"),
		"LPOP":       native.Pop{Stack: "list", End: keyspace.Top, Count: 1},
		"LMOVE": redis.Move{
			From: "list", To: "to", FromEnd: keyspace.Top, ToEnd: keyspace.Top,
		},
		"SPOP": redis.PopMembers{Name: "set", Count: 1},
		"XREADGROUP in MULTI": redistest.MultiOf(1, groupWords("xreadgroup group g b streams s >"),
			pending),
		"XREAD in MULTI": redistest.MultiOf(1, pending, read),
		"XREADGROUP in script": redistest.ScriptOf(
			"return call('xreadgroup', 'group','g','b', 'streams','s','>')"),
		"XREAD in script": redistest.ScriptOf("return call('xread', 'streams', 's', 0)"),
		"HGET in script":  redistest.ScriptOf("return call('hget', 'hash', 'f')"),
		"script in MULTI": redistest.MultiOf(1, redistest.ScriptOf("return call('lpop', 'list')"),
			pending),
	} {
		s.Ctx.Version = api.DeliverySince - 1
		if code, _ := tryAndUndo(s, request); code != execution.Refused {
			t.Errorf("%s has the code %d at the previous version", name, code)
		}
		s.Ctx.Version = api.DeliverySince
		if code, size := tryAndUndo(s, request); code != execution.OK || size < oversized {
			t.Errorf("%s has the code %d and %d bytes", name, code, size)
		}
	}
	s.Ctx.Settings.MaxScriptBytes = api.MinScriptBytes
	if _, r := s.FromView(readOnly); r.ResultBytes() < oversized {
		t.Errorf("a read-only script with little memory gets %.200q", r.Values)
	}
	for name, request := range map[string]any{
		"reads":    redistest.MultiOf(2, pending, read),
		"scripts":  redistest.MultiOf(2, redistest.ScriptOf("return call('hget', 'hash', 'f')")),
		"fields":   redistest.ScriptOf("return #call('hmget', 'hash', 'f', 'f')"),
		"elements": redistest.ScriptOf("local v = call('hget', 'hash', 'f') return {v, v}"),
	} {
		if code, _ := tryAndUndo(s, request); code != execution.Refused {
			t.Errorf("two oversized %s have the code %d", name, code)
		}
	}
}

func TestDeliveryOfAnEntryWithManyFields(t *testing.T) {
	slow.Long(t)
	s := redistest.NewStore(t)
	storeThenLower(s, entryOf(make([][]byte, 600_000)...))
	s.Ctx.Version = api.DeliverySince
	s.Ctx.Settings.MaxScriptSteps = api.NewClusterSteps
	r := s.MustDo(redistest.ScriptOf("return call('xrange', 's', '-', '+')"))
	if !bytes.Contains(r.Values[0], []byte("*600000\r\n")) {
		t.Errorf("the script returns %.100q", r.Values[0])
	}
}

func TestDeliveryWithCountTakesFewer(t *testing.T) {
	slow.Long(t)
	const entries, size = 20, 1 << 20
	s := newGroupStore(t, entries, size)
	s.MustDo(groupWords("xgroup|create s claimed 0"))
	for range 2 {
		s.MustDo(groupWords("xreadgroup group claimed a streams s >"))
	}
	for i, request := range []any{
		redistest.MultiOf(1, groupWords("xreadgroup group g a count 99 streams s >")),
		redistest.MultiOf(1, groupWords("xautoclaim s claimed b 0 0")),
		redistest.MultiOf(1, redis.ReadStreams{
			From: []redis.Position{{Name: "s"}, {Name: "s"}}, Count: 99,
		}),
		redistest.ScriptOf(
			"return call('xreadgroup', 'group', 'g', 'a', 'count', 99, 'streams', 's', '>')"),
		redistest.ScriptOf("return call('xautoclaim', 's', 'claimed', 'b', 0, 0)"),
		redistest.ScriptOf("return call('xread', 'count', 99, 'streams', 's', 0)"),
	} {
		s.Ctx.Version = api.DeliverySince - 1
		if code, _ := tryAndUndo(s, request); code != execution.Refused {
			t.Errorf("request %d has the code %d at the previous version", i, code)
		}
		s.Ctx.Version = api.DeliverySince
		if code, bytes := tryAndUndo(s, request); code != execution.OK || bytes/size != 14 {
			t.Errorf("request %d has the code %d and %d bytes, want 14 entries", i, code, bytes)
		}
	}
}

func TestDeliveryBesideManyDeletedEntries(t *testing.T) {
	slow.Long(t)
	const deleted = 30_000
	s := newGroupStore(t, deleted, 1)
	storeThenLower(s, redis.AddEntry{
		TrimStream: redis.TrimStream{Name: "s"}, Generate: redis.GenerateID,
		Values: [][]byte{nil, make([]byte, oversized)},
	})
	s.Ctx.Version = api.DeliverySince
	for storedGroup(s).Waiting() > 0 {
		s.MustDo(groupWords("xreadgroup group g a streams s >"))
	}
	s.MustDo(redis.TrimStream{
		Name: "s", Retention: redis.Retention{Keep: redis.KeepNewest, MaxLen: 1},
	})
	delivered := 0
	for cursor := "0"; cursor != "0-0"; {
		r := s.MustDo(groupWords(fmt.Sprint("xautoclaim s g b 0 ", cursor, " count 99999")))
		cursor = string(r.Values[1][1:])
		delivered += r.ResultBytes() / oversized
	}
	if pending := storedGroup(s).PendingCount(); delivered != 1 || pending != 1 {
		t.Errorf("%d entries were delivered, and %d are pending", delivered, pending)
	}
}
