package loopcheck

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// commands have two keys at most, which is the hardest case for the order of a map.
var commands = bytes.Split(
	[]byte("add a,add b,list,add a,delete a,count,delete b,add b"), []byte(","))

type state struct {
	Values map[string]int
	Count  int
}

func (s *state) execute(command string) (reply string) {
	switch verb, key, _ := strings.Cut(command, " "); verb {
	case "add":
		if s.Values == nil {
			s.Values = map[string]int{}
		}
		s.Values[key]++
		s.Count++
		return fmt.Sprint(s.Values[key])
	case "delete":
		delete(s.Values, key)
	case "list":
		return fmt.Sprint(s.Values)
	case "count":
		return fmt.Sprint(s.Count)
	}
	return ""
}

func (s *state) clone() *state { return &state{maps.Clone(s.Values), s.Count} }

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// inMemory is a correct program, unless one of its parts is replaced.
type inMemory struct {
	list    func(*state) string // the reply to commands[2]
	save    func(*state, io.Writer) error
	restore func(*state, io.Reader) error
	view    func(*state) *state // if not nil, the program uses Freeze
	start   func(*Process, *state)

	silent   bool // it has no replies
	compares bool // it calls CompareState
}

func saveJSON(s *state, w io.Writer) error  { return json.NewEncoder(w).Encode(s) }
func saveGob(s *state, w io.Writer) error   { return gob.NewEncoder(w).Encode(s) }
func mergeJSON(s *state, r io.Reader) error { return json.NewDecoder(r).Decode(s) }
func mergeGob(s *state, r io.Reader) error  { return gob.NewDecoder(r).Decode(s) }

func saveWithoutCount(s *state, w io.Writer) error { return saveJSON(&state{Values: s.Values}, w) }

func (m inMemory) run(p *Process) {
	var mu sync.Mutex
	s, log := &state{}, p.OpenLog()
	defer log.Close()
	if m.save == nil {
		m.save = saveJSON
	}
	if m.view != nil {
		log.UseFreeze()
	}
	if m.compares {
		p.CompareState(func() string { return fmt.Sprint(*s) })
	}
	if m.start != nil {
		m.start(p, s)
	}
	for e := range log.Committed() {
		mu.Lock()
		switch {
		case e.Restore != nil && m.restore != nil:
			must(m.restore(s, e.Restore))
		case e.Restore != nil:
			*s = state{}
			must(mergeJSON(s, e.Restore))
		case e.Save != nil:
			must(m.save(s, e.Save))
		case e.Freeze != nil:
			view := m.view(s)
			e.Freeze(func(w io.Writer) error {
				mu.Lock()
				defer mu.Unlock()
				return m.save(view, w)
			})
		case string(e.Command) == "list" && m.list != nil:
			e.Reply([]byte(m.list(s)))
		case m.silent:
			s.execute(string(e.Command))
		default:
			e.Reply([]byte(s.execute(string(e.Command))))
		}
		mu.Unlock()
	}
}

func skipRestore(*state, io.Reader) error { return nil }

func listing(reply func() any) func(*Process) {
	return inMemory{list: func(*state) string { return fmt.Sprint(reply()) }}.run
}

// set changes a timeout until the test ends.
func set(t *testing.T, timeout *time.Duration, value time.Duration) {
	former := *timeout
	*timeout = value
	t.Cleanup(func() { *timeout = former })
}

// fault is a faulty program, and parts of the message that it must get.
type fault struct {
	program func(*Process)
	want    []string
}

func expectFaults(t *testing.T, faults map[string]fault) {
	set(t, &viewTimeout, time.Hour) // a busy machine must not make a view early
	set(t, &pauseTimeout, time.Hour)
	for name, f := range faults {
		t.Run(name, func(t *testing.T) {
			_, err := Check(t, f.program, commands)
			if err == nil {
				t.Fatal("the check passes")
			}
			t.Log(err)
			for _, want := range f.want {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("the message lacks %q", want)
				}
			}
		})
	}
}

func expectPasses(t *testing.T, programs map[string]func(*Process)) {
	for name, program := range programs {
		t.Run(name, func(t *testing.T) {
			if _, err := Check(t, program, commands); err != nil {
				t.Error(err)
			}
		})
	}
}

const atList = `the reply to commands[2] = "list" differs`

func TestFaultyReplies(t *testing.T) {
	slow.Long(t)
	calls, isWarm := 0, false
	expectFaults(t, map[string]fault{
		"clock":  {listing(func() any { return time.Now().UnixNano() }), []string{atList, causeClock}},
		"second": {listing(func() any { return time.Now().Unix() }), []string{atList, causeClock}},
		"day": {
			listing(func() any { return time.Now().Format(time.DateOnly) }),
			[]string{atList, `"2001-02-03"`, causeClock},
		},
		"weekday": {listing(func() any { return time.Now().Weekday() }), []string{atList, causeClock}},
		"deadline": {
			listing(func() any { return time.Now().Year() > 2100 }), []string{atList, causeClock},
		},
		"expiry": {func(p *Process) {
			began := time.Now()
			listing(func() any { return time.Since(began) > 2*minPause })(p)
		}, []string{atList, "waited for a long time", causeClock}},
		"zone": {
			listing(func() any { return time.Unix(1e9, 0).Day() }), []string{atList, causeZone},
		},
		"map order": {
			inMemory{list: func(s *state) string {
				return fmt.Sprint(slices.Collect(maps.Keys(s.Values)))
			}}.run,
			[]string{"the reply to commands[2]", `"[a b]"`, `"[b a]"`, causeMapOrder},
		},
		"random": {listing(func() any { return rand.Int() }), []string{atList, "random numbers"}},
		"coin":   {listing(func() any { return rand.N(2) }), []string{atList, causeVaries}},
		"shared counter": {listing(func() any {
			calls++
			return calls
		}), []string{atList, "a variable that the copies share"}},
		"shared flag": {listing(func() any {
			defer func() { isWarm = true }()
			return isWarm
		}), []string{atList, causeShared}},
		"escapes": {
			listing(func() any { return "\x1b[2J" + strings.Repeat("x", 999) + time.Now().String() }),
			[]string{"xxx2001-02-03", "(bytes 90"},
		},
	})
}

func TestFaultySnapshots(t *testing.T) {
	slow.Long(t)
	live := func(s *state) *state { return s }
	shallow := func(s *state) *state { return &state{s.Values, s.Count} }
	expectFaults(t, map[string]fault{
		"omitted field": {
			inMemory{save: saveWithoutCount}.run,
			[]string{`commands[5] = "count"`, `taken after commands[0] = "add a"`, causeLossy},
		},
		"omitted field, no replies": {
			inMemory{save: saveWithoutCount, silent: true, compares: true}.run,
			[]string{`the state after commands[0] = "add a"`, causeLossy},
		},
		"old data":             {inMemory{restore: mergeJSON}.run, []string{causeOldData}},
		"old data, no replies": {inMemory{restore: mergeJSON, silent: true}.run, []string{causeOldData}},
		"old data, no replies, gob": {
			inMemory{save: saveGob, restore: mergeGob, silent: true}.run, []string{causeOldData},
		},
		"live view":             {inMemory{view: live}.run, []string{causeLiveView}},
		"shallow view":          {inMemory{view: shallow}.run, []string{causeLiveView}},
		"live view, no replies": {inMemory{view: live, silent: true}.run, []string{causeLiveView}},
		"Save changes the state": {inMemory{save: func(s *state, w io.Writer) error {
			defer clear(s.Values)
			return saveJSON(s, w)
		}}.run, []string{causeSaving}},
		"Restore reads the clock": {inMemory{restore: func(s *state, r io.Reader) error {
			*s = state{}
			err := mergeJSON(s, r)
			if time.Now().Year() > 2100 {
				clear(s.Values)
			}
			return err
		}}.run, []string{causeRestoreClock}},
		"failing encoder": {inMemory{
			view: (*state).clone, save: func(*state, io.Writer) error { return errors.New("no\x1b") },
		}.run, []string{"in writing the snapshot", `no\u001b`}},
		"state survives": {inMemory{start: func(p *Process, s *state) {
			file := filepath.Join(p.Dir, "count")
			if _, err := os.Stat(file); err == nil {
				s.Count = 100
			}
			must(os.WriteFile(file, nil, 0o600))
		}}.run, []string{"was restarted", causeNotEmpty}},
	})
}

func TestFaultyLoops(t *testing.T) {
	slow.Long(t)
	expectFaults(t, map[string]fault{
		"panic": {
			listing(func() any { panic("boom") }),
			[]string{`panics at commands[2] = "list": boom`, "memory_test.go:"},
		},
		"early end": {func(p *Process) {
			for range p.OpenLog().Committed() {
				break
			}
		}, []string{`fails at commands[0] = "add a"`, "has ended"}},
		"Save without bytes": {
			inMemory{save: func(*state, io.Writer) error { return nil }, restore: skipRestore}.run,
			[]string{"wrote nothing to Entry.Save", "at least one byte"},
		},
		"Freeze without bytes": {
			inMemory{
				view: (*state).clone, save: func(*state, io.Writer) error { return nil },
				restore: skipRestore,
			}.run,
			[]string{"Entry.Freeze wrote nothing", "at least one byte"},
		},
		"no loop": {func(p *Process) { p.OpenLog() }, []string{"returns before its loop has begun"}},
		"go":      {func(p *Process) { go inMemory{}.run(p) }, []string{"without `go`"}},
		"Propose": {func(p *Process) {
			_, _ = p.OpenLog().Propose(t.Context(), nil)
		}, []string{"has no node"}},
		"two logs": {func(p *Process) {
			p.OpenLog()
			p.OpenDiskLog(nil)
		}, []string{"only one log"}},
	})
}

func TestHangingLoop(t *testing.T) {
	set(t, &stepTimeout, 100*time.Millisecond)
	release := make(chan any)
	defer close(release)
	_, err := Check(t, listing(func() any { return <-release }), commands)
	if err == nil || !strings.HasPrefix(err.Error(), "the program hangs") {
		t.Errorf("got %v", err)
	}
}

func TestCorrectLoops(t *testing.T) {
	slow.Long(t)
	reuseGob := func(s *state, r io.Reader) error {
		clear(s.Values) // an empty map has a longer encoding than none
		s.Count = 0
		return mergeGob(s, r)
	}
	expectPasses(t, map[string]func(*Process){
		"Save":            inMemory{compares: true}.run,
		"Freeze":          inMemory{view: (*state).clone}.run,
		"gob":             inMemory{save: saveGob, restore: reuseGob, view: (*state).clone}.run,
		"gob, no replies": inMemory{save: saveGob, restore: reuseGob, silent: true}.run,
		"compressed, with a timestamp": inMemory{
			view: (*state).clone,
			save: func(s *state, w io.Writer) error {
				z := gzip.NewWriter(w)
				z.Comment = time.Now().String()
				return cmp.Or(saveGob(s, z), z.Close())
			},
			restore: func(s *state, r io.Reader) error {
				z, err := gzip.NewReader(r)
				must(err)
				z.Multistream(false)
				content, err := io.ReadAll(z)
				return cmp.Or(err, reuseGob(s, bytes.NewReader(content)))
			},
		}.run,
		"no bytes for the empty state": inMemory{
			save: func(s *state, w io.Writer) error {
				if s.Count == 0 {
					return nil
				}
				return saveJSON(s, w)
			},
			restore: func(s *state, r io.Reader) error {
				*s = state{}
				if err := mergeJSON(s, r); err != io.EOF {
					return err
				}
				return nil
			},
		}.run,
		"a ticker that outlives the loop": func(p *Process) {
			done := make(chan struct{})
			defer close(done)
			go func() {
				for tick := time.Tick(time.Second); !isClosed(done); {
					<-tick
				}
			}()
			inMemory{}.run(p)
		},
		"pooled channels": listing(func() any {
			c := channels.Get().(chan int)
			defer channels.Put(c)
			c <- 1
			return <-c
		}),
		"a view that blocks commands": func(p *Process) { lockingLoop(p.OpenLog()) },
	})
}

var channels = sync.Pool{New: func() any { return make(chan int, 1) }}

// lockingLoop holds a lock from Freeze until the view is written.
func lockingLoop(log *drystone.Log) {
	var mu sync.Mutex
	var s state
	log.UseFreeze()
	for e := range log.Committed() {
		mu.Lock()
		switch {
		case e.Freeze != nil:
			e.Freeze(func(w io.Writer) error {
				defer mu.Unlock()
				return saveJSON(&s, w)
			})
			continue
		case e.Restore != nil:
			s = state{}
			must(mergeJSON(&s, e.Restore))
		default:
			e.Reply([]byte(s.execute(string(e.Command))))
		}
		mu.Unlock()
	}
}

func expectNote(t *testing.T, program func(*Process), want string) {
	t.Helper()
	notes, err := Check(t, program, commands)
	if err != nil || !strings.Contains(fmt.Sprint(notes), want) {
		t.Errorf("got the notes %v and the error %v, want a note with %q", notes, err, want)
	}
}

func TestNoteOfEqualReplies(t *testing.T) {
	expectNote(t, inMemory{silent: true}.run, "call Copy.CompareState")
}

func TestNoteOfStuckClock(t *testing.T) {
	slow.Long(t)
	set(t, &pauseTimeout, 100*time.Millisecond)
	outside := make(chan int)
	defer close(outside)
	waiting := inMemory{start: func(*Process, *state) { go func() { <-outside }() }}
	expectNote(t, waiting.run, "could not let time pass")
}

func TestNoteOfParallelTest(t *testing.T) {
	t.Parallel()
	expectNote(t, inMemory{}.run, "does not vary the time zone")
}

func TestNoCommands(t *testing.T) {
	if _, err := Check(t, inMemory{}.run, nil); err == nil {
		t.Error("the check passes")
	}
}
