package handlers_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
)

func TestCopyIsUndoneAtALimit(t *testing.T) {
	s := redistest.NewStore(t)
	s.FillSet("set", 0, redis.MaxMembers+1)
	s.MustDo(redistest.ScriptOf("call('select', 1) call('set', 'to', 1)"))
	s.Ctx.Settings.MaxScriptSteps = 100_000
	// the hash covers script texts
	w, before := redistest.WordsOf("copy set to db 1 replace"), s.X.Bytes()
	pipeline := redistest.MultiOf(1, w)
	pipeline.Pipelined = true
	script := redistest.ScriptOf("redis.pcall('copy', 'set', 'to', 'db', 1, 'replace')")
	for i, request := range []any{w, redistest.MultiOf(1, w), script, pipeline} {
		if r := s.Do(request); s.X.Bytes() != before || len(r.Values) > 0 &&
			redis.LimitOf(&r) != redis.StepsLimit {
			t.Errorf("request %d has changed the data, or was not refused: %q", i, r.Values)
		}
	}
}

func TestLongStringPaysOnlyForACopy(t *testing.T) {
	const length = 500_000
	s := redistest.NewStore(t)
	s.MustDo(redistest.WordsOf(fmt.Sprint("setrange k ", length-1, " x")))
	for _, c := range []struct {
		command string
		copies  bool
	}{
		{"setbit k 7 1", true}, {"setbit k 7 1", false}, {"setrange k 5 x", true},
		{"setrange k 500000 x", false}, {"setbit k 4000100 1", false}, {"bitop not to k", true},
	} {
		shared := s.X.Find("k").Value
		old := bytes.Clone(shared)
		s.MustDo(redistest.WordsOf(c.command))
		steps := s.X.Scripts.Steps
		if c.copies && steps < length/redis.CostPerStep || !c.copies && steps > 500 {
			t.Errorf("%s took %d steps", c.command, steps)
		} else if !bytes.Equal(shared, old) {
			t.Errorf("%s has changed a value that snapshots share", c.command)
		}
	}
}

func TestRandomKeyReachesEveryNameOfItsPrefix(t *testing.T) {
	s := redistest.NewStore(t)
	s.MustDo(redistest.ScriptOf(`for i = 1, 5000 do call('set', 'k' .. i, 1) end call('hset', 'one', 1, 1)
		for i = 1, 50 do call('sadd', 'my/s' .. i, 1) call('set', 'my/k' .. i, 1) end`))
	s.X.CreateStack("my/empty")
	for prefix, want := range map[string]int{"my/": 100, "o": 1} {
		seen := map[string]bool{}
		for range 40 * want {
			name := string(s.MustDo(handlers.ReadWords{Words: handlers.Words{
				Prefix: prefix, Command: "randomkey",
			}}).Values[0])
			if seen[name] = true; !strings.HasPrefix(name, "$"+prefix) || s.X.Scripts.Steps > 50_000 {
				t.Fatalf("got %q in %d steps", name, s.X.Scripts.Steps)
			}
		}
		if len(seen) != want {
			t.Errorf("%d names were drawn under %s, want %d", len(seen), prefix, want)
		}
	}
}

func TestHandlersReadFromAView(t *testing.T) {
	s := redistest.NewStore(t)
	s.FillSet("set", 0, 5000)
	s.FillSet("few", 0, 10)
	s.MustDo(redistest.WordsOf("zdiffstore z 2 set few"))
	for command, want := range map[string]int{
		"zunion 2 z few": 5000, "zinter 2 z set": 4990, "zdiff 2 set z": 10, "zrandmember z 4500": 4500,
	} {
		elements, _ := s.FromView(handlers.ReadWords{Words: redistest.WordsOf(command)})
		distinct := s.X.NewDict(keyspace.Set, "")
		for _, element := range elements[1:] {
			distinct.Set(element, "")
		}
		if elements[0] != fmt.Sprint("*", want) || distinct.Len() != want {
			t.Errorf("%s: %s with %d members, want %d", command, elements[0], distinct.Len(), want)
		}
	}
	if _, r := s.FromView(
		handlers.ReadWords{
			Words: redistest.WordsOf("zrandmember z -99999999999"),
		}); redis.LimitOf(&r) == "" {
		t.Errorf("a huge sample has the code %d", r.Code)
	}
}
