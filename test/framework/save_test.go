package framework

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// latest is a program whose state is its last command. It writes nothing for an empty one.
type latest struct{ text }

func (l *latest) apply(e *drystone.Entry) {
	if e.Restore == nil && e.Save == nil && e.Freeze == nil {
		l.state = nil
	}
	l.text.apply(e)
	e.Reply(nil)
}

// observe returns the options of a single node, and a function that observes its warnings.
func (b *bubble) observe(flags ...string) (drystone.Options, func(*drystone.Log) warningtest.Node) {
	var lines warningtest.Log
	o := b.options(1, 1, flags...)
	o.Log = lines.Logger()
	return o, func(log *drystone.Log) warningtest.Node {
		return warningtest.InProcess(log.Node(), "", &lines)
	}
}

func TestEmptySavePostponesTheSnapshot(t *testing.T) {
	t.Parallel()
	for _, quota := range []string{"0", "1MiB"} {
		t.Run("quota "+quota, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				o, observe := b.observe("--snapshot-entries=10", "--max-data-bytes="+quota)
				log, t := follow(b.open(o), new(latest).apply), b.T
				b.propose(log, "", 20)
				warningtest.Expect(t, warning.EmptySnapshot, observe(log))
				time.Sleep(time.Minute)
				s := log.Node().Status()
				if s.SnapshotIndex != 0 || s.Health != client.HealthOK || warning.EmptySnapshot.Urgent() {
					b.Errorf("the status is %+v", s)
				}
				b.propose(log, "x", 1)
				warningtest.ExpectGone(t, warning.EmptySnapshot, observe(log))
				time.Sleep(time.Second)
				if log.Node().Status().SnapshotIndex == 0 {
					b.Error("the first state with bytes was not saved")
				}
			})
		})
	}
}

// A measurement finds it long before the first snapshot is due.
func TestEmptySaveWarnsAfterTheFirstCommand(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 1, "--max-data-bytes=1MiB")), ignoreEntry)
		b.must(log.Sync(b.Context()))
		b.must(log.Node().Backup(b.Context(), io.Discard))
		time.Sleep(3 * time.Second)
		if message := log.Node().Status().Warning; message != "" {
			b.Errorf("before any command, the warning is %q", message)
		}
		b.propose(log, "x", 1)
		time.Sleep(3 * time.Second)
		if message := log.Node().Status().Warning; !strings.Contains(message, "at least one byte") {
			b.Errorf("the warning is %q", message)
		}
	})
}

func TestEmptySaveIsBackedUpWithAWarning(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o, observe := b.observe("--max-data-bytes=0")
		log, t := follow(b.open(o), new(latest).apply), b.T
		b.propose(log, "", 1)
		var backup bytes.Buffer
		b.must(log.Node().Backup(b.Context(), &backup))
		warningtest.Expect(t, warning.EmptySnapshot, observe(log))
		if lines := observe(log).Log(); !strings.Contains(lines, "counts as empty in this backup") {
			b.Errorf("the node has logged %s", lines)
		}
		log.Close()

		o.Dir = b.TempDir()
		b.must(drystone.Restore(o.Dir, &backup))
		restored := latest{text{[]byte("old")}}
		b.must(follow(b.open(o), restored.apply).Sync(b.Context()))
		if len(restored.state) > 0 {
			b.Errorf("the restored state is %q", restored.state)
		}
	})
}

// The loop lacks UseFreeze, and has ignored Freeze while its state was empty.
func TestEmptySaveWithAViewIsNeverEmpty(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var x text
		log := follow(b.open(b.options(1, 1)), func(e *drystone.Entry) {
			if e.Save == nil || e.Freeze != nil && len(x.state) > 0 {
				x.apply(e)
			}
		})
		b.propose(log, "", 1)
		b.must(log.Node().Backup(b.Context(), io.Discard))
		b.propose(log, "x", 1)
		err := log.Node().Backup(b.Context(), io.Discard)
		if !strings.Contains(fmt.Sprint(err), "Log.UseFreeze") {
			b.Errorf("Backup returns %v", err)
		}
	})
}

// floodMemory is the memory limit of flood, in bytes.
const floodMemory = 32 << 20

// flood is a program whose state is empty, except for a moment after every 1,000th command. It
// proposes ten times its memory, and prints what the node has made of that.
func flood() {
	const writers, commandBytes = 4, 64 << 10
	var lines warningtest.Log
	log, err := drystone.OpenLog(drystone.Options{Dir: os.Args[1], Log: lines.Logger()})
	if err != nil {
		panic(err)
	}
	defer log.Close()
	var applied int
	var x text
	follow(log, func(e *drystone.Entry) {
		if e.Save != nil {
			x.apply(e)
			return
		}
		applied++
		x.state = nil
		if applied%1000 == 0 {
			x.state = []byte("held")
		}
	})
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	for tick := time.Tick(time.Millisecond); log.Node().Status().Health != client.HealthOK; {
		<-tick
	}
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			command := make([]byte, commandBytes)
			for range 10 * floodMemory / commandBytes / writers {
				if _, err := log.Propose(ctx, command); err != nil {
					panic(err)
				}
				if s := log.Node().Status(); s.Health != client.HealthOK {
					panic(s.Reason)
				}
			}
		})
	}
	all.Wait()
	// Propose retries a refused command, so only the metrics show a refusal.
	var metrics strings.Builder
	if err := log.Node().WriteMetrics(&metrics); err != nil {
		panic(err)
	}
	fmt.Printf("applied: %d MiB, refused: %t, saved as empty: %t", applied*commandBytes>>20,
		strings.Contains(metrics.String(), `"no_space"`),
		strings.Contains(lines.String(), "counts as empty in this snapshot"))
}

func TestEmptySaveTakesTenTimesTheMemory(t *testing.T) {
	t.Parallel()
	c := exec.CommandContext(t.Context(), "floods", t.TempDir())
	c.Env = append(os.Environ(), fmt.Sprint("GOMEMLIMIT=", floodMemory))
	out, err := c.CombinedOutput()
	t.Logf("memory: %d MiB, %s", floodMemory>>20, out)
	if want := "applied: 320 MiB, refused: false, saved as empty: true"; string(out) != want {
		t.Errorf("the program has ended with %v, want the output %q", err, want)
	}
}

var errEncoder = errors.New("cannot encode it")

// Fail comes from another goroutine and on a copy of the entry, but within the loop's body.
func TestFailWithinSaveOnlyFailsTheSnapshot(t *testing.T) {
	t.Parallel()
	for _, usesFreeze := range []bool{false, true} {
		t.Run(fmt.Sprint("UseFreeze ", usesFreeze), func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				o, observe := b.observe()
				log, t := b.open(o), b.T
				if usesFreeze {
					log.UseFreeze()
				}
				var x latest
				var openViews atomic.Int64
				follow(log, func(e *drystone.Entry) {
					if view := x.view(); e.Freeze != nil {
						openViews.Add(1)
						e.Freeze(func(w io.Writer) error {
							defer openViews.Add(-1)
							return view(w)
						})
					} else {
						x.apply(e)
					}
					if entry := *e; e.Index == 0 && string(x.state) == "bad" {
						var encoder sync.WaitGroup
						encoder.Go(func() { entry.Fail(errEncoder) })
						encoder.Wait()
					}
				})
				b.propose(log, "bad", 1)
				err := log.Node().Backup(b.Context(), io.Discard)
				message := warningtest.Expect(t, warning.SnapshotFailing, observe(log))
				if strings.Count(fmt.Sprint(err, message), errEncoder.Error()) != 2 {
					b.Errorf("Backup returns %v, and the warning is %q", err, message)
				}
				b.propose(log, "", 1)
				warningtest.ExpectGone(t, warning.SnapshotFailing, observe(log))
				time.Sleep(time.Minute)
				if n := openViews.Load(); n != 0 {
					b.Errorf("%d views were not released", n)
				}
			})
		})
	}
}

func TestFailAroundSaveStopsTheNode(t *testing.T) {
	t.Parallel()
	for name, loop := range map[string]func(*drystone.Log){
		"after the body": func(log *drystone.Log) {
			for e := range log.Committed() {
				if e.Save != nil {
					time.AfterFunc(time.Second, func() { e.Fail(errEncoder) })
				}
			}
		},
		"within the body of the next Save": func(log *drystone.Log) {
			previous := &drystone.Entry{}
			for e := range log.Committed() {
				if e.Save != nil {
					previous.Fail(errEncoder)
					previous = e
				}
			}
		},
		"before the loop returns": func(log *drystone.Log) {
			for e := range log.Committed() {
				if e.Save != nil {
					e.Fail(errEncoder)
					return
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				log := b.open(b.options(1, 1, "--snapshot-entries=1"))
				go loop(log)
				if err := log.Node().Wait(); !errors.Is(err, errEncoder) {
					b.Errorf("Wait returns %v", err)
				}
			})
		})
	}
}

func TestFailWithinFreezeStopsDiskLog(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.openDisk(b.options(1, 1), nil), func(e *drystone.Entry) {
			if e.Freeze != nil {
				e.Fail(errEncoder)
			}
			e.Position()
		})
		b.propose(log, "x", 1)
		if err := log.Node().Backup(b.Context(), io.Discard); err == nil {
			b.Error("the backup succeeds")
		}
		if err := log.Node().Wait(); !errors.Is(err, errEncoder) {
			b.Errorf("Wait returns %v", err)
		}
	})
}
