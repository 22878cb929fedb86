package drystone

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/service/application"
)

var errDatabase = errors.New("the database has failed")

// withLoop runs a test in virtual time, with a loop that has a body and no node.
func withLoop(t *testing.T, body func(*Entry) bool, test func(*testing.T, *loop)) {
	synctest.Test(t, func(t *testing.T) {
		l := newLoop()
		go l.serve(body, t.Context().Done())
		synctest.Wait()
		test(t, l)
	})
}

// deliver delivers tasks in one work, and returns the replies to those that count as applied.
func deliver(l *loop, tasks ...application.LogTask) (replies []string, err error) {
	err = l.Run(func() {
		for _, task := range tasks {
			replies = append(replies, string(l.Deliver(task)))
		}
	})
	synctest.Wait() // Run does not wait for the work if the loop has ended
	return replies, err
}

func taskOf(command string) application.LogTask {
	return application.LogTask{Command: []byte(command)}
}

// However the loop ends within its body, that command has no result, and no later one is delivered.
func TestLoopEndAcknowledgesNothing(t *testing.T) {
	for _, test := range []struct {
		name  string
		end   func(*Entry)
		leave bool
		want  error
	}{
		{name: "break", end: func(*Entry) {}, leave: true, want: errLoopEnded},
		{name: "Fail", end: func(e *Entry) { e.Fail(errDatabase) }, want: errDatabase},
		{name: "journal", end: func(e *Entry) { e.loop.Fail(errDatabase) }, want: errDatabase},
		{name: "Close", end: func(e *Entry) { e.loop.end() }, want: errLoopEnded},
		{name: "second loop", end: func(e *Entry) { e.loop.serve(nil, nil) }, want: errSecondLoop},
	} {
		t.Run(test.name, func(t *testing.T) {
			delivered := ""
			withLoop(t, func(e *Entry) bool {
				delivered += string(e.Command)
				e.Reply(e.Command)
				if string(e.Command) != "b" {
					return true
				}
				test.end(e)
				return !test.leave
			}, func(t *testing.T, l *loop) {
				replies, err := deliver(l, taskOf("a"), taskOf("b"), taskOf("c"))
				_, later := deliver(l, taskOf("d"))
				if delivered != "ab" || strings.Join(replies, ",") != "a" {
					t.Errorf("the loop has got %q, and the node has the replies %q", delivered, replies)
				}
				for _, err := range []error{err, later} {
					if err == nil || !strings.Contains(err.Error(), test.want.Error()) {
						t.Errorf("the work has returned %v, want %v", err, test.want)
					}
				}
			})
		})
	}
}

func TestLoopEntryHasItsTask(t *testing.T) {
	var got []*Entry
	withLoop(t, func(e *Entry) bool {
		got = append(got, e)
		return true
	}, func(t *testing.T, l *loop) {
		deliver(l, application.LogTask{Index: 7, Command: []byte("a")}, application.LogTask{Flush: true})
		if got[0].Index != 7 || string(got[0].Command) != "a" || got[0].Flush || !got[1].Flush {
			t.Errorf("the entries are %+v and %+v", got[0], got[1])
		}
	})
}

// A command gets neither the reply to an earlier entry, nor a late reply that was meant for one.
func TestLoopKeepsRepliesApart(t *testing.T) {
	var earlier []*Entry
	withLoop(t, func(e *Entry) bool {
		if len(e.Command) > 0 {
			e.Reply(e.Command)
		}
		for _, old := range earlier {
			old.Reply([]byte("late"))
		}
		earlier = append(earlier, e)
		return true
	}, func(t *testing.T, l *loop) {
		for range entriesPerAllocation {
			replies, err := deliver(l, taskOf("a"), taskOf(""), taskOf("c"))
			if err != nil || strings.Join(replies, ",") != "a,,c" {
				t.Fatalf("the replies are %q: %v", replies, err)
			}
		}
	})
}

// A position includes the reply. So the reply cannot change afterwards, and an entry whose body has
// ended gives out no position.
func TestLoopPositionFixesTheReply(t *testing.T) {
	var entry *Entry
	var position []byte
	var refusal any
	withLoop(t, func(e *Entry) bool {
		entry = e
		e.Reply([]byte("first"))
		position = e.Position()
		func() {
			defer func() { refusal = recover() }()
			e.Reply([]byte("second"))
		}()
		return true
	}, func(t *testing.T, l *loop) {
		task := application.LogTask{Position: func(reply []byte) []byte {
			return append([]byte("after "), reply...)
		}}
		replies, err := deliver(l, task)
		if err != nil || replies[0] != "first" || string(position) != "after first" || refusal == nil {
			t.Errorf("the replies are %q, with the position %q and the panic %v: %v", replies, position,
				refusal, err)
		}
		if late := entry.Position(); late != nil {
			t.Errorf("the position after the body is %q", late)
		}
	})
}

// Fail within Save fails that snapshot, which would otherwise replace the log, and no later one.
// Fail on the entry of a command or of an earlier Save stops the loop.
func TestLoopFailWithinSave(t *testing.T) {
	var entries []*Entry
	var failing func() *Entry
	var failure error
	save := application.LogTask{Save: io.Discard, Fail: func(err error) { failure = err }}
	body := func(e *Entry) bool {
		entries = append(entries, e)
		if failing != nil && e.Save != nil {
			failing().Fail(errDatabase)
		}
		return true
	}
	withLoop(t, body, func(t *testing.T, l *loop) {
		failing = func() *Entry { return entries[len(entries)-1] }
		deliver(l, taskOf("a"))
		if _, err := deliver(l, save); err != nil || !errors.Is(failure, errDatabase) {
			t.Errorf("the snapshot has failed with %v, and the loop with %v", failure, err)
		}
		failing = nil
		failure = nil
		if _, err := deliver(l, save); err != nil || failure != nil {
			t.Errorf("the next snapshot has failed with %v, and the loop with %v", failure, err)
		}
		entries[len(entries)-1].Fail(errDatabase)
		synctest.Wait()
		if _, err := deliver(l, taskOf("b")); err == nil || len(entries) != 3 {
			t.Errorf("after a late Fail, the loop has had %d entries, want 3: %v", len(entries), err)
		}
	})
	for name, back := range map[string]int{"a command": 2, "an earlier Save": 3} {
		withLoop(t, body, func(t *testing.T, l *loop) {
			failing = nil
			deliver(l, save)
			failing = func() *Entry { return entries[len(entries)-back] }
			if _, err := deliver(l, taskOf("a"), save); err == nil {
				t.Errorf("Fail on %s has not stopped the loop", name)
			}
		})
	}
}

// The program closes its database after Close, so Close waits for the body, though not for ever.
func TestLoopBodyDelaysClose(t *testing.T) {
	withLoop(t, func(*Entry) bool {
		time.Sleep(2 * closeTimeout)
		return true
	}, func(t *testing.T, l *loop) {
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, cancel)
		go l.supervise(ctx)
		began := time.Now()
		_, err := deliver(l, taskOf("a"))
		if waited := time.Since(began) - time.Second; err == nil || waited != closeTimeout {
			t.Errorf("the node has waited for %v, want %v: %v", waited, closeTimeout, err)
		}
		time.Sleep(closeTimeout) // until the body has ended
	})
}
