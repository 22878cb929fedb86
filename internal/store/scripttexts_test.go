package store_test

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestScriptTextsGoLeastRecentlyUsedFirst compares the table with two lists.
func TestScriptTextsGoLeastRecentlyUsedFirst(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	const size = keyspace.MaxScriptsBytes / 4
	var texts []scripting.Eval
	for i := range 26 {
		texts = append(texts, evalOf(fmt.Sprintf("return %2d --%s", i, strings.Repeat("x", size-200))))
	}
	s, random := newStoreOfVersion(t, api.ScriptsSince), rand.New(rand.NewPCG(1, 2))
	s.do(texts[0]) // a text of version 5 counts as loaded
	s.do(native.PutKey{Key: "k"})
	s.ctx.Version, s.ctx.Settings.MaxDataBytes = api.ScriptUsesSince, 1
	loaded, evaluated, dropped := []int{0}, []int{}, false
	for round := range 300 {
		i := 1 + random.IntN(len(texts)-1)
		isText := func(other int) bool { return other == i }
		load, bySHA := scripting.LoadScript{Text: texts[i].Text}, texts[i]
		bySHA.HasText, bySHA.Text = false, nil
		frozen, hash := s.Snapshot(), s.Hash()
		switch random.IntN(5) {
		case 0:
			s.do(load)
			loaded = append(slices.DeleteFunc(loaded, isText), i)
			evaluated = slices.DeleteFunc(evaluated, isText)
		case 1: // neither a query nor an undone write is a use
			s.do(scripting.ReadEval{Eval: bySHA})
			undone := steps(bySHA, load, scripting.FlushScripts{}, native.PutKey{Key: "more"})
			if s.accepts(overRedis(dispatch.Exec{Steps: undone})) || s.Hash() != hash {
				t.Fatalf("round %d has changed the state", round)
			}
		default:
			if s.do(texts[i]); slices.Contains(loaded, i) {
				loaded = append(slices.DeleteFunc(loaded, isText), i)
			} else {
				evaluated = append(slices.DeleteFunc(evaluated, isText), i)
			}
		}
		if len(loaded) > keyspace.MaxLoadedScriptsBytes/size {
			loaded, dropped = loaded[1:], true
		}
		evaluated = evaluated[max(0, len(evaluated)-4):]
		if round%50 == 0 {
			if s.Store = restored(t, s.Snapshot()); restored(t, frozen).Hash() != hash {
				t.Fatalf("round %d has changed an earlier snapshot", round)
			}
		}
		for n, text := range texts {
			got := s.do(scripting.FindScripts{Digests: values(text.Digest)}).Values[0][0] == '1'
			if got != slices.Contains(slices.Concat(loaded, evaluated), n) {
				t.Fatalf("round %d: text %d is stored: %v; want %v and %v", round, n, got, loaded, evaluated)
			}
		}
		if warns := s.Traits().Warnings() != nil; warns != dropped {
			t.Fatalf("round %d: the store warns: %v", round, warns)
		}
	}
	if !dropped {
		t.Error("no loaded text was dropped")
	}
}

func TestScriptTextsAreUsedWithoutAllocation(t *testing.T) {
	allocations := func(version uint64) float64 {
		s := newStoreOfVersion(t, version)
		s.ctx.Trial = true // like every first attempt; only that uses Lua's arenas in both versions
		var commands [][]byte
		for i := range 500 {
			commands = append(commands, overRedis(evalOf(fmt.Sprint("return ", i))))
		}
		return testing.AllocsPerRun(20, func() {
			for _, command := range commands {
				s.Apply(&s.ctx, command)
			}
		})
	}
	if more := allocations(api.ScriptUsesSince) - allocations(api.ScriptsSince); more > 5 {
		t.Errorf("500 uses take %v allocations", more)
	}
}

// A node of 512 MiB may refuse writes from about half of that on, and its data takes 128 MiB.
func TestScriptTextsFitASmallNode(t *testing.T) {
	slow.Long(t)
	heap := func() int {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	for _, dense := range []string{"x=x+x+x+x ", "x()", "x={x,x,x}", "x=function()end ", "x=x.x.x "} {
		s, text := newStoreOfVersion(t, api.ScriptUsesSince), strings.Repeat(dense, 10_000)
		before := heap()
		if s.do(scripting.LoadScript{Text: []byte(text)}); s.do(scripting.FindScripts{}).Size != 1 {
			t.Fatalf("%s does not compile", dense)
		}
		const bounds = keyspace.MaxScriptsBytes + keyspace.MaxLoadedScriptsBytes
		mib := (heap() - before) * (bounds >> 20) / keyspace.ScriptSize(text)
		if t.Logf("a full table of %s takes %d MiB", dense, mib); mib > 120 {
			t.Error("that is too much")
		}
		runtime.KeepAlive(s)
	}
}
