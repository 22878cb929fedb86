package framework

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// text is a program whose state is all its commands, joined.
type text struct{ state []byte }

// apply is a correct loop's body, for any kind of log.
func (x *text) apply(e *drystone.Entry) {
	switch {
	case e.Restore != nil:
		x.state, _ = io.ReadAll(e.Restore)
	case e.Freeze != nil:
		e.Freeze(x.view())
	case e.Save != nil:
		io.Copy(e.Save, bytes.NewReader(x.state)) // makes no call for the empty state
	default:
		x.state = append(x.state, e.Command...)
	}
}

func (x *text) view() func(io.Writer) error {
	state := x.state
	return func(w io.Writer) error {
		_, err := w.Write(state)
		return err
	}
}

// loopMistake is a way in which a loop differs from text.apply.
type loopMistake struct {
	usesFreeze bool
	instead    func(*text, *drystone.Entry) (handled bool)
	warning    string
}

var loopMistakes = map[string]loopMistake{
	"Save gets a reply": {false, func(_ *text, e *drystone.Entry) bool {
		if e.Save != nil {
			e.Reply([]byte("unknown command"))
		}
		return e.Save != nil
	}, "took an entry with Save for a command"},
	"Save is skipped": {false, func(_ *text, e *drystone.Entry) bool {
		return e.Save != nil
	}, "at least one byte"},
	"Save gets an empty write and an empty reply": {false, func(_ *text, e *drystone.Entry) bool {
		if e.Save != nil {
			e.Save.Write(nil)
			e.Reply([]byte{})
		}
		return e.Save != nil
	}, "at least one byte"},
	"Save fails halfway": {false, func(x *text, e *drystone.Entry) bool {
		if e.Save != nil {
			e.Save.Write(x.state[:1])
			e.Fail(errors.New("cannot encode it"))
		}
		return e.Save != nil
	}, "cannot encode it"},
	"Freeze fails": {true, func(_ *text, e *drystone.Entry) bool {
		if e.Freeze != nil {
			e.Fail(errors.New("cannot copy it"))
		}
		return e.Freeze != nil
	}, "cannot copy it"},
	"UseFreeze is missing": {false, func(_ *text, e *drystone.Entry) bool {
		return e.Save != nil && e.Freeze == nil
	}, "must call Log.UseFreeze"},
	"Save is written late": {false, func(x *text, e *drystone.Entry) bool {
		if e.Save != nil {
			time.AfterFunc(time.Millisecond, func() { e.Save.Write([]byte("late")) })
		}
		return e.Save != nil
	}, "after the node had taken it as complete"},
	"Freeze is ignored": {true, func(_ *text, e *drystone.Entry) bool {
		return e.Freeze != nil
	}, "did not call Entry.Freeze"},
	"Freeze is called late": {true, func(x *text, e *drystone.Entry) bool {
		if view := x.view(); e.Freeze != nil {
			time.AfterFunc(time.Millisecond, func() { e.Freeze(view) })
		}
		return e.Freeze != nil
	}, "did not call Entry.Freeze"},
	"a view is written late": {true, func(x *text, e *drystone.Entry) bool {
		if view := x.view(); e.Freeze != nil {
			e.Freeze(func(w io.Writer) error {
				time.AfterFunc(time.Millisecond, func() { view(w) })
				return nil
			})
		}
		return e.Freeze != nil
	}, "after the node had taken it as complete"},
	"Restore is ignored": {false, func(_ *text, e *drystone.Entry) bool {
		return e.Restore != nil
	}, "it read 0 of the"},
	"Restore is read in part": {true, func(x *text, e *drystone.Entry) bool {
		if e.Restore != nil {
			x.state, _ = io.ReadAll(io.LimitReader(e.Restore, 10))
		}
		return e.Restore != nil
	}, "it read 10 of the"},
}

// The program runs correctly, then with the mistake, and then correctly again.
func TestLoopMistakeWarnsAndLosesNothing(t *testing.T) {
	t.Parallel()
	for name, mistake := range loopMistakes {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) { checkLoopMistake(b, mistake) })
		})
	}
}

func checkLoopMistake(b *bubble, mistake loopMistake) {
	const command, perRun = "0123456789", 12
	o := b.options(1, 1, "--snapshot-entries=10", "--trailing-bytes=1")
	run := func(log *drystone.Log, body func(*drystone.Entry)) (warnings string) {
		b.must(follow(log, body).Sync(b.Context()))
		time.Sleep(3 * time.Second) // the state is measured
		b.propose(log, command, perRun)
		time.Sleep(3 * time.Second)
		defer log.Close()
		return log.Node().Status().Warning
	}
	run(b.open(o), new(text).apply)

	var faulty, fixed text
	log := b.open(o)
	if mistake.usesFreeze {
		log.UseFreeze()
	}
	warnings := run(log, func(e *drystone.Entry) {
		if !mistake.instead(&faulty, e) {
			faulty.apply(e)
		}
	})
	if !strings.Contains(warnings, mistake.warning) {
		b.Errorf("the warning is %q, want %q", warnings, mistake.warning)
	}
	warnings = run(b.open(o), fixed.apply)
	if string(fixed.state) != strings.Repeat(command, 3*perRun) || warnings != "" {
		b.Errorf("the fixed program has %d bytes, and the warning %q", len(fixed.state), warnings)
	}
}

func TestLoopMistakeIsAWarningWithoutSnapshot(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1, "--snapshot-entries=10", "--max-data-bytes=0")
		first := follow(b.open(o), new(text).apply)
		snapshotAfter(b.T, first.Node(), func() { b.propose(first, "x", 1) })
		first.Close()
		var lines warningtest.Log
		o.Log = lines.Logger()
		n := follow(b.open(o), ignoreEntry).Node()
		t := b.T
		warningtest.Expect(t, warning.LoopMistake, warningtest.InProcess(n, "", &lines))
	})
}

func TestCorrectLoopsAreNoMistake(t *testing.T) {
	t.Parallel()
	padding := make([]byte, 1000)
	for name, body := range map[string]func(*drystone.Entry){
		"a constant state, and a reply to every entry": func(e *drystone.Entry) {
			e.Reply(nil)
			if e.Save != nil {
				e.Save.Write(padding)
			}
		},
		"unread padding": func(e *drystone.Entry) {
			if e.Restore != nil {
				e.Restore.Read(make([]byte, 1))
			} else if e.Save != nil {
				io.WriteString(e.Save, time.Now().Format(time.DateTime))
				e.Save.Write(padding)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				o := b.options(1, 1, "--snapshot-entries=5")
				for range 2 {
					log := follow(b.open(o), body)
					snapshotAfter(b.T, log.Node(), func() { b.propose(log, "x", 1) })
					if warnings := log.Node().Status().Warning; warnings != "" {
						b.Errorf("the warning is %q", warnings)
					}
					log.Close()
				}
			})
		})
	}
}

// The database has the position of a state that it lacks, so a restart must not hide the mistake.
func TestUnreadRestoreStopsDiskLog(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1, "--snapshot-entries=5")
		var inMemory, onDisk text
		first := follow(b.open(o), inMemory.apply)
		snapshotAfter(b.T, first.Node(), func() { b.propose(first, "x", 1) })
		first.Close()

		var position []byte
		for range 2 {
			log := b.openDisk(o, position)
			for e := range log.Committed() {
				if e.Restore != nil {
					position = e.Position()
				} else {
					onDisk.apply(e)
				}
			}
			err := log.Node().Wait()
			if err == nil || !strings.Contains(err.Error(), "did not restore its state") {
				b.Fatalf("Wait returns %v", err)
			}
		}
		fixed := follow(b.openDisk(o, nil), func(e *drystone.Entry) {
			onDisk.apply(e)
			e.Position()
		})
		b.must(fixed.Sync(b.Context()))
		if !bytes.Equal(onDisk.state, inMemory.state) {
			b.Errorf("the fixed program has %q, want %q", onDisk.state, inMemory.state)
		}
	})
}

func TestSecondLoopStopsTheNode(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 1)), ignoreEntry)
		b.propose(log, "x", 1)
		for range log.Committed() {
			b.Error("the second loop has got an entry")
		}
		if err := log.Node().Wait(); err == nil || !strings.Contains(err.Error(), "second loop") {
			b.Errorf("Wait returns %v", err)
		}
	})
}

func TestMisplacedReplyIsLoggedOnce(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var lines warningtest.Log
		var replies sync.WaitGroup
		o := b.options(1, 1)
		o.Log = lines.Logger()
		log := follow(b.openDisk(o, nil), func(e *drystone.Entry) {
			if e.Command != nil {
				replies.Go(func() {
					time.Sleep(time.Second)
					e.Reply([]byte("late"))
				})
				return
			}
			e.Reply([]byte("unknown command"))
			e.Position()
		})
		b.propose(log, "x", 2)
		replies.Wait()
		for _, message := range []string{"after the loop's body had ended", "an entry with Flush"} {
			if n := strings.Count(lines.String(), message); n != 1 {
				b.Errorf("%q was logged %d times", message, n)
			}
		}
	})
}
