package framework

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// word is a program on OpenLog whose state is its last command.
type word struct {
	log           *drystone.Log
	state         atomic.Value // a string
	saves, frozen atomic.Int32
	released      atomic.Int32
}

// openWord opens a word. If encode is not nil, the program uses Freeze, and writes with encode.
func openWord(o drystone.Options, encode func(io.Writer, string) error) (*word, error) {
	log, err := drystone.OpenLog(o)
	if err != nil {
		return nil, err
	}
	w := &word{log: log}
	w.state.Store("")
	if encode != nil {
		log.UseFreeze()
	}
	go func() {
		for e := range log.Committed() {
			switch view := w.state.Load().(string); {
			case e.Restore != nil:
				restored, _ := io.ReadAll(e.Restore)
				w.state.Store(string(restored))
			case e.Save != nil:
				w.saves.Add(1)
				io.WriteString(e.Save, view)
			case e.Freeze != nil:
				w.frozen.Add(1)
				e.Freeze(func(to io.Writer) error {
					defer w.released.Add(1)
					return encode(to, view)
				})
			default:
				w.state.Store(string(e.Command))
			}
		}
	}()
	return w, nil
}

func mustOpenWord(t *testing.T, o drystone.Options, encode func(io.Writer, string) error) *word {
	t.Helper()
	w, err := openWord(o, encode)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { w.log.Close() })
	return w
}

func (w *word) set(t *testing.T, state string) {
	t.Helper()
	if _, err := w.log.Propose(within(t, time.Minute), []byte(state)); err != nil {
		t.Fatal(err)
	}
}

// snapshotAfter calls write until the node has a snapshot that includes the first such write.
func snapshotAfter(t *testing.T, n *drystone.Node, write func()) {
	t.Helper()
	write()
	index := n.Status().Applied
	poll.Eventually(t, "there is a snapshot", func() bool {
		write()
		return n.Status().SnapshotIndex >= index
	})
}

// encodeWord fails for some states. Its error looks like that of a full disk.
func encodeWord(to io.Writer, state string) error {
	switch state {
	case "error":
		return fmt.Errorf("cannot encode it: %w", syscall.ENOSPC)
	case "panic":
		panic("cannot encode it")
	}
	_, err := io.WriteString(to, state)
	return err
}

func TestFreezeDoesNotStopWrites(t *testing.T) {
	t.Parallel()
	var blocked atomic.Int32
	release := make(chan struct{})
	o := drystone.Options{
		Dir: t.TempDir(), Flags: []string{"--snapshot-entries=5", "--max-data-bytes=1MiB"},
	}
	w := mustOpenWord(t, o, func(to io.Writer, state string) error {
		blocked.Add(1)
		<-release
		return encodeWord(to, state)
	})
	unblock := sync.OnceFunc(func() { close(release) })
	defer unblock()
	poll.Eventually(t, "a snapshot and a measurement have begun", func() bool {
		w.set(t, "early")
		return blocked.Load() == 2
	})
	snapshotAfter(t, w.log.Node(), func() {
		w.set(t, "late")
		unblock()
	})
	poll.Eventually(t, "the state is measured", func() bool {
		return w.log.Node().Status().DataBytes == 4
	})
	w.log.Close()
	if w.saves.Load() != 0 || w.frozen.Load() != w.released.Load() {
		t.Errorf("the loop got Save %d times and Freeze %d times, and released %d views",
			w.saves.Load(), w.frozen.Load(), w.released.Load())
	}
}

func TestFreezeAndSaveReadEachOthersSnapshots(t *testing.T) {
	t.Parallel()
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--snapshot-entries=1"}}
	previous := ""
	for i, encode := range []func(io.Writer, string) error{nil, encodeWord, nil} {
		w := mustOpenWord(t, o, encode)
		if err := w.log.Sync(t.Context()); err != nil || w.state.Load() != previous {
			t.Fatalf("start %d has %q, want %q: %v", i, w.state.Load(), previous, err)
		}
		previous = fmt.Sprint("state ", i)
		w.set(t, previous)
		poll.Eventually(t, "the snapshot has the last entry", func() bool {
			s := w.log.Node().Status()
			return s.SnapshotIndex == s.Applied
		})
		w.log.Close()
	}
}

func TestFreezeWithoutQuotaOnlyForSnapshots(t *testing.T) {
	t.Parallel()
	o := drystone.Options{
		Dir: t.TempDir(), Flags: []string{"--snapshot-entries=30", "--max-data-bytes=0"},
	}
	w := mustOpenWord(t, o, encodeWord)
	for w.log.Node().Status().Applied < 35 {
		w.set(t, "seven b")
	}
	poll.Eventually(t, "the snapshot has measured the state", func() bool {
		return w.log.Node().Status().DataBytes == 7
	})
	if w.frozen.Load() != 1 {
		t.Errorf("the state was frozen %d times for one snapshot", w.frozen.Load())
	}
}

// unsavable is the state of a service that encodes it with encodeWord.
type unsavable string

func (s unsavable) WriteTo(to io.Writer) (int64, error) { return 0, encodeWord(to, string(s)) }

// unsavableField is a part of a service's state that encodes itself with encodeWord.
type unsavableField struct{ state string }

func (f unsavableField) AppendBinary(b []byte) ([]byte, error) {
	encoded := bytes.NewBuffer(b)
	err := encodeWord(encoded, f.state)
	return encoded.Bytes(), err
}

func (f *unsavableField) UnmarshalBinary(b []byte) error {
	f.state = string(b)
	return nil
}

// startSetter starts a node of a service with one write.
func startSetter[S any](
	t *testing.T, app *drystone.App[S], o drystone.Options, set func(*S, string),
) (*drystone.Node, func(string)) {
	write := drystone.Write(app, "set", func(s *S, _ *drystone.Context, in string) (int, error) {
		set(s, in)
		return 0, nil
	})
	n, err := app.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n, func(state string) {
		if _, err := write.Call(within(t, time.Minute), n, state); err != nil {
			t.Fatal(err)
		}
	}
}

// starter starts a node whose encoder is encodeWord, and returns a function that sets its state.
type starter func(*testing.T, drystone.Options) (*drystone.Node, func(string))

var unsavablePrograms = map[string]starter{
	"log": func(t *testing.T, o drystone.Options) (*drystone.Node, func(string)) {
		w := mustOpenWord(t, o, encodeWord)
		return w.log.Node(), func(state string) { w.set(t, state) }
	},
	"view": func(t *testing.T, o drystone.Options) (*drystone.Node, func(string)) {
		return startWithFreeze(t, o, func(s *unsavable) io.WriterTo { return *s })
	},
	"freeze": func(t *testing.T, o drystone.Options) (*drystone.Node, func(string)) {
		return startWithFreeze(t, o, func(s *unsavable) io.WriterTo {
			_ = encodeWord(io.Discard, string(*s)) // it may panic
			return *s
		})
	},
	"field": func(t *testing.T, o drystone.Options) (*drystone.Node, func(string)) {
		type state struct{ Field unsavableField }
		return startSetter(t, drystone.New[state]("field"), o,
			func(s *state, in string) { s.Field = unsavableField{in} })
	},
}

func startWithFreeze(t *testing.T, o drystone.Options, freeze func(*unsavable) io.WriterTo) (
	*drystone.Node, func(string),
) {
	app := drystone.New[unsavable]("view")
	app.Snapshot(freeze, func(s *unsavable, from io.Reader) error {
		restored, err := io.ReadAll(from)
		*s = unsavable(restored)
		return err
	})
	return startSetter(t, app, o, func(s *unsavable, in string) { *s = unsavable(in) })
}

func TestFailedEncoderIsAWarning(t *testing.T) {
	t.Parallel()
	var all sync.WaitGroup // the subtests mostly wait for a backoff
	defer all.Wait()
	for name, start := range unsavablePrograms {
		for _, failure := range []string{"error", "panic"} {
			for trigger, flag := range map[string]string{
				"snapshot": "--snapshot-entries=1", "measurement": "--max-data-bytes=1MiB", "backup": "",
			} {
				all.Go(func() {
					t.Run(name+"/"+failure+"/"+trigger, func(t *testing.T) {
						checkFailedEncoder(t, start, failure, flag)
					})
				})
			}
		}
	}
}

func checkFailedEncoder(t *testing.T, start starter, failure, flag string) {
	var log warningtest.Log
	// Many of these nodes run at once, and each fills its next segment with zeros.
	flags := append(strings.Fields(flag), "--segment-bytes=1MiB")
	o := drystone.Options{Dir: t.TempDir(), Log: log.Logger(), Flags: flags}
	n, set := start(t, o)
	set(failure)
	if flag == "" {
		err := n.Backup(within(t, time.Minute), io.Discard)
		if !strings.Contains(fmt.Sprint(err), "encode it") {
			t.Errorf("a backup returns %v", err)
		}
	}
	observed := warningtest.InProcess(n, "", &log)
	message := warningtest.Expect(t, warning.SnapshotFailing, observed)
	if s := n.Status(); !strings.Contains(message, "cannot encode it") || s.Health != "ok" {
		t.Errorf("the health is %s, and the warning is %q", s.Health, message)
	}
	set("fixed")
	warningtest.ExpectGone(t, warning.SnapshotFailing, observed)
	poll.Eventually(t, "the retry has saved a snapshot", func() bool {
		return n.Status().SnapshotIndex > 0
	})
}

// The encoder of OpenDiskLog runs only for a follower that needs the whole state.
func TestFailedEncoderDelaysAFollower(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newDatabases(t, 3, "--snapshot-entries=5", "--trailing-bytes=1")
		c.propose("a")
		c.stop(2)
		var fixed atomic.Bool
		for i := range 2 {
			c.db(i).with(func() {
				c.db(i).freeze = func(io.Writer) error {
					if !fixed.Load() {
						panic(errors.New("cannot encode it"))
					}
					return nil
				}
			})
			index := c.node(i).Status().Applied
			for c.node(i).Status().FirstIndex <= index+1 {
				c.commit(".")
			}
		}
		c.start(2)
		warns := func() bool {
			return strings.Contains(c.node(c.leader(0, 1)).Status().Warning, "cannot encode it")
		}
		poll.Eventually(t, "the leader warns", warns)
		c.commit("b")
		fixed.Store(true)
		poll.Eventually(t, "the follower has caught up", func() bool {
			return strings.HasSuffix(c.db(2).String(), "b") && !warns()
		})
	})
}
