package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/raft"
)

// testNode applies entries in virtual time. Entry i holds "i,", and the state is their
// concatenation, so a restore is right if it equals stateAt.
type testNode struct {
	*testing.T
	options  Options
	dir      string
	dataDir  string
	queue    *Queue
	backup   *Continuous
	warnings *warning.Board
	times    map[uint64]time.Time
	term     raft.Term

	mu      sync.Mutex
	applied uint64
	commit  uint64        // of the cluster
	cutOff  bool          // no leader confirms a read index
	gate    chan struct{} // if not nil, a full backup blocks until it is closed
}

func stateAt(index uint64) string {
	var state strings.Builder
	for i := range index {
		fmt.Fprintf(&state, "%d,", i+1)
	}
	return state.String()
}

func inBubble(t *testing.T, test func(*testNode)) {
	inBubbleAt(t, filepath.Join(t.TempDir(), "backups"), test)
}

func inBubbleAt(t *testing.T, folder string, test func(*testNode)) {
	dataDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		n := &testNode{
			T: t, options: Options{Folder: folder, Every: time.Minute, Keep: 3 * time.Minute},
			dir: filepath.Join(folder, testOrigin.Cluster+"-2"), times: map[uint64]time.Time{}, term: 1,
			dataDir: dataDir,
		}
		n.start(0)
		defer func() { n.backup.Close() }()
		test(n)
	})
}

// start starts the node from a snapshot.
func (n *testNode) start(snapshot uint64) {
	log := slog.New(slog.DiscardHandler)
	n.queue, n.warnings, n.applied = NewQueue(), warning.NewBoard(log), snapshot
	n.backup = StartContinuous(Config{
		Options: n.options, Service: "drystone", Queue: n.queue, Warnings: n.warnings, Logger: log,
		DataDir: n.dataDir, Freeze: n.freeze, ReadIndex: func(context.Context) (uint64, bool) {
			n.mu.Lock()
			defer n.mu.Unlock()
			return n.commit, !n.cutOff
		},
	})
	n.queue.Start(Start{Cluster: testOrigin.Cluster, Node: 2, Applied: snapshot, IsNew: n.commit == 0})
}

func (n *testNode) restart(snapshot uint64) {
	n.backup.Close()
	n.start(snapshot)
}

type gatedState struct {
	state string
	gate  chan struct{}
}

func (s gatedState) WriteTo(w io.Writer) (int64, error) {
	if s.gate != nil {
		<-s.gate
	}
	return strings.NewReader(s.state).WriteTo(w)
}

func (n *testNode) freeze(context.Context) (*Full, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return &Full{State: gatedState{stateAt(n.applied), n.gate}, Header: Header{
		Position: Position{n.applied, uint64(n.term), n.times[n.applied]}, Created: time.Now(),
	}}, nil
}

// apply applies entries, each in a millisecond of its own.
func (n *testNode) apply(count int) {
	for range count {
		time.Sleep(time.Millisecond)
		n.mu.Lock()
		n.applied++
		if n.applied > n.commit {
			n.commit, n.times[n.applied] = n.applied, time.Now()
		}
		data := fmt.Appendf(nil, "%d,", n.applied)
		n.queue.Add([]raft.Entry{{Index: raft.Index(n.applied), Term: n.term, Data: data}},
			[]statemachine.EntryDone{{Index: n.applied, Calendar: uint64(n.times[n.applied].UnixMilli())}})
		n.mu.Unlock()
	}
}

// install advances the state by a snapshot from the leader.
func (n *testNode) install(index uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.applied, n.commit, n.times[index] = index, index, time.Now()
	n.queue.Skip(index)
}

func (n *testNode) pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func (n *testNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *testNode) open() *Source {
	n.Helper()
	s, err := Open(n.dir, nil)
	n.must(err)
	return s
}

// wantRanges checks the indexes of the ranges, and that each of their moments restores.
func (n *testNode) wantRanges(want string) {
	n.Helper()
	s, got := n.open(), ""
	for _, r := range s.Ranges {
		got += fmt.Sprintf("[%d,%d]", r.First.Index, r.Last.Index)
		for index := max(1, r.First.Index); index <= r.Last.Index; index++ {
			cuts := []Before{{Index: index + 1}}
			if index < r.Last.Index {
				cuts = append(cuts, Before{Time: n.times[index+1]})
			}
			for _, before := range cuts {
				if state := restoreState(n.T, s, before); state != stateAt(index) {
					n.Fatalf("before %+v restores %s", before, state)
				}
			}
		}
	}
	if got != want {
		n.Fatalf("the subfolder restores %s, not %s", got, want)
	}
}

func (n *testNode) wantWarning(want string) {
	n.Helper()
	got := strings.Join(n.warnings.Messages(), "\n")
	if !strings.Contains(got, want) || want == "" && got != "" {
		n.Fatalf("the warning is %q, not %q", got, want)
	}
}

func (n *testNode) wantOutOfRange(before Before) {
	n.Helper()
	if _, err := n.open().Select(before); !errors.Is(err, ErrOutOfRange) {
		n.Fatalf("before %+v: %v", before, err)
	}
}

// restoreState returns the selected snapshot, followed by the data of the selected entries.
func restoreState(t *testing.T, s *Source, before Before) string {
	t.Helper()
	selection, err := s.Select(before)
	if err != nil {
		t.Fatalf("before %+v: %v", before, err)
	}
	var state []byte
	if selection.Content != nil {
		content, err := selection.Content()
		if err != nil {
			t.Fatal(err)
		}
		defer content.Close()
		if state, err = io.ReadAll(content); err != nil {
			t.Fatal(err)
		}
	}
	for e, err := range selection.Entries {
		if err != nil {
			t.Fatal(err)
		}
		state = append(state, e.Data...)
	}
	return string(state)
}

func TestContinuousRetention(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(3)
		n.pass(time.Second)
		n.wantRanges("[0,3]")
		n.wantOutOfRange(Before{Index: 1})
		n.wantOutOfRange(Before{Time: time.Now().Add(-time.Hour)})
		foreign := []string{
			filepath.Join(n.dir, "log-1.backup"), filepath.Join(n.options.Folder, formatLogName(1)),
		}
		for _, path := range foreign {
			n.must(os.WriteFile(path, nil, 0o600))
		}
		for range 10 {
			n.apply(2)
			n.pass(30 * time.Second)
		}
		// Full backups were made at indexes 0, 7, 11, 15, 19 and 23, a minute apart.
		n.pass(5 * time.Second)
		n.wantRanges("[11,23]")
		n.wantOutOfRange(Before{Index: 11})
		n.wantOutOfRange(Before{Time: n.times[11]})
		if l, _ := list(n.dir); len(l.fulls) != 4 || len(l.logs) != 3 {
			n.Fatalf("the subfolder keeps %+v", l)
		}
		for _, path := range foreign {
			n.must(os.Remove(path))
		}
		if age := time.Since(n.backup.LastSuccess()); age > time.Second {
			n.Fatalf("the last success of an idle node is %v old", age)
		}
	})
}

func TestContinuousResumes(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(5)
		n.pass(time.Second)
		n.apply(1) // Close writes it
		n.restart(2)
		n.pass(2 * time.Second) // behind its subfolder, like a replaced node
		n.wantWarning("")
		n.apply(6)
		n.pass(time.Second)
		n.backup.Close()
		last := filepath.Join(n.dir, formatLogName(7))
		info, _ := os.Stat(last)
		n.must(os.Truncate(last, info.Size()-1)) // as a crash leaves it
		if s := n.open(); s.Torn == nil || s.Last().Index != 7 {
			n.Fatalf("a torn tail restores up to %+v", s.Last())
		}
		n.start(4)
		n.apply(5)
		n.pass(time.Second)
		n.wantRanges("[0,9]")
		if s := n.open(); s.Torn != nil || s.Ranges[0].FullBackups() != 1 {
			n.Fatalf("after two restarts: %+v", s)
		}
	})
}

func TestContinuousHealsGap(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(3)
		n.pass(time.Second)
		inGap := time.Now()
		n.pass(time.Second)
		gate := make(chan struct{})
		n.mu.Lock()
		n.gate = gate
		n.mu.Unlock()
		n.install(10)
		n.pass(time.Second)
		n.apply(2)
		n.pass(10 * time.Second)
		n.wantRanges("[0,3]") // the new log file must not appear before its full backup
		n.wantWarning("no progress")
		close(gate)
		n.pass(2 * time.Second)
		n.wantRanges("[0,3][10,12]")
		n.wantWarning("")
		n.wantOutOfRange(Before{Index: 7})
		n.wantOutOfRange(Before{Time: inGap})
	})
}

func TestContinuousFolderFails(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(3)
		n.pass(time.Second)
		away := n.options.Folder + ".away"
		n.must(os.Rename(n.options.Folder, away))
		n.must(os.WriteFile(n.options.Folder, nil, 0o600))
		n.apply(3)
		n.pass(10 * time.Second)
		n.wantWarning("not a directory")
		if age := time.Since(n.backup.LastSuccess()); age < 10*time.Second {
			n.Fatalf("a failing backup succeeded %v ago", age)
		}
		n.must(os.Remove(n.options.Folder))
		n.must(os.Rename(away, n.options.Folder))
		n.pass(3 * time.Second)
		n.wantRanges("[0,6]")
		n.wantWarning("")

		l, _ := list(n.dir)
		n.must(os.Remove(l.fulls[0].path))
		n.pass(3 * time.Second)
		n.wantRanges("[6,6]")
		n.must(os.RemoveAll(n.options.Folder))
		n.apply(1)
		n.pass(3 * time.Second)
		n.wantRanges("[7,7]")
		n.wantWarning("")
	})
}

func TestContinuousKeepsHistoriesApart(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(5)
		n.pass(time.Second)
		n.backup.Close()
		n.commit, n.term = 2, 2 // an older copy of the data directory
		n.start(2)
		n.pass(time.Second)
		n.wantWarning("move the subfolder away")
		n.apply(5)
		n.pass(5 * time.Second)
		n.wantWarning("move the subfolder away")
		if last := n.open().Last(); last.Index != 5 {
			n.Fatalf("the subfolder was continued up to %+v", last)
		}
	})
}

func TestSubfolderMissingWrites(t *testing.T) {
	inBubble(t, func(n *testNode) {
		for range 3 {
			n.apply(2)
			n.pass(time.Second)
			n.restart(n.applied)
		}
		n.backup.Close() // it would repair the subfolder
		middle := filepath.Join(n.dir, formatLogName(3))
		content, err := os.ReadFile(middle)
		n.must(err)
		for size := len(content) - 1; size >= -1; size-- {
			if size >= 0 {
				n.must(os.Truncate(middle, int64(size)))
			} else {
				n.must(os.Remove(middle))
			}
			_, err := Open(n.dir, nil)
			if !strings.Contains(fmt.Sprint(err), formatLogName(3)) {
				n.Fatalf("with %d bytes of a file in the middle: %v", size, err)
			}
		}
		n.start(n.applied)
		n.pass(time.Minute) // a later full backup makes it a gap
		n.wantRanges("[0,2][6,6]")
	})
}

func TestQueueIsBounded(t *testing.T) {
	q, data := NewQueue(), make([]byte, 1<<20)
	q.Start(Start{})
	for i := range uint64(100) {
		q.Add([]raft.Entry{{Index: raft.Index(i + 1), Data: data}},
			[]statemachine.EntryDone{{Index: i + 1, Calendar: 1e12}})
	}
	if dropped, last := q.bounds(); dropped != 69 || last != 100 || q.peek(69, 100) != nil {
		t.Fatalf("the queue has the entries above %d, up to %d", dropped, last)
	}
	if e := q.peek(70, 100); e[1].Time.Sub(e[0].Time) != time.Microsecond {
		t.Fatalf("entries of one millisecond have the times %v and %v", e[0].Time, e[1].Time)
	}
}
