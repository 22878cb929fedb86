package redis

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/keyspace"
)

func wordsOf(command string) Words {
	a := bytes.Fields([]byte(command))
	return Words{Command: string(a[0]), Arguments: a[1:]}
}

func TestCopyIsUndoneAtALimit(t *testing.T) {
	s := newTestStore(t)
	s.fillSet("set", 0, MaxMembers+1)
	s.mustDo(scriptOf("call('select', 1) call('set', 'to', 1)"))
	s.ctx.Settings.MaxScriptSteps = 100_000
	w, before := wordsOf("copy set to db 1 replace"), s.x.Bytes() // the hash covers script texts
	pipeline := multiOf(1, w)
	pipeline.Pipelined = true
	script := scriptOf("redis.pcall('copy', 'set', 'to', 'db', 1, 'replace')")
	for i, request := range []any{w, multiOf(1, w), script, pipeline} {
		if r := s.do(request); s.x.Bytes() != before || len(r.Values) > 0 && LimitOf(&r) != StepsLimit {
			t.Errorf("request %d has changed the data, or was not refused: %q", i, r.Values)
		}
	}
}

func TestLongStringPaysOnlyForACopy(t *testing.T) {
	const length = 500_000
	s := newTestStore(t)
	s.mustDo(wordsOf(fmt.Sprint("setrange k ", length-1, " x")))
	for _, c := range []struct {
		command string
		copies  bool
	}{
		{"setbit k 7 1", true}, {"setbit k 7 1", false}, {"setrange k 5 x", true},
		{"setrange k 500000 x", false}, {"setbit k 4000100 1", false}, {"bitop not to k", true},
	} {
		shared := s.x.Find("k").Value
		old := bytes.Clone(shared)
		s.mustDo(wordsOf(c.command))
		steps := s.x.Scripts.Steps
		if c.copies && steps < length/costPerStep || !c.copies && steps > 500 {
			t.Errorf("%s took %d steps", c.command, steps)
		} else if !bytes.Equal(shared, old) {
			t.Errorf("%s has changed a value that snapshots share", c.command)
		}
	}
}

func TestRandomKeyReachesEveryNameOfItsPrefix(t *testing.T) {
	s := newTestStore(t)
	s.mustDo(scriptOf(`for i = 1, 5000 do call('set', 'k' .. i, 1) end call('hset', 'one', 1, 1)
		for i = 1, 50 do call('sadd', 'my/s' .. i, 1) call('set', 'my/k' .. i, 1) end`))
	s.x.CreateStack("my/empty")
	for prefix, want := range map[string]int{"my/": 100, "o": 1} {
		seen := map[string]bool{}
		for range 40 * want {
			name := string(s.mustDo(ReadWords{Words{Prefix: prefix, Command: "randomkey"}}).Values[0])
			if seen[name] = true; !strings.HasPrefix(name, "$"+prefix) || s.x.Scripts.Steps > 50_000 {
				t.Fatalf("got %q in %d steps", name, s.x.Scripts.Steps)
			}
		}
		if len(seen) != want {
			t.Errorf("%d names were drawn under %s, want %d", len(seen), prefix, want)
		}
	}
}

func TestHandlersReadFromAView(t *testing.T) {
	s := newTestStore(t)
	s.fillSet("set", 0, 5000)
	s.fillSet("few", 0, 10)
	s.mustDo(wordsOf("zdiffstore z 2 set few"))
	for command, want := range map[string]int{
		"zunion 2 z few": 5000, "zinter 2 z set": 4990, "zdiff 2 set z": 10, "zrandmember z 4500": 4500,
	} {
		elements, _ := s.fromView(ReadWords{wordsOf(command)})
		distinct := s.x.NewDict(keyspace.Set, "")
		for _, element := range elements[1:] {
			distinct.Set(element, "")
		}
		if elements[0] != fmt.Sprint("*", want) || distinct.Len() != want {
			t.Errorf("%s: %s with %d members, want %d", command, elements[0], distinct.Len(), want)
		}
	}
	if _, r := s.fromView(ReadWords{wordsOf("zrandmember z -99999999999")}); LimitOf(&r) == "" {
		t.Errorf("a huge sample has the code %d", r.Code)
	}
}
