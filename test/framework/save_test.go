package framework

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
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

func TestEmptySaveFailsTheSnapshot(t *testing.T) {
	t.Parallel()
	for _, quota := range []string{"0", "1MiB"} {
		t.Run("quota "+quota, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				o, observe := b.observe("--snapshot-entries=10", "--max-data-bytes="+quota)
				log, t := follow(b.open(o), new(latest).apply), b.T
				b.propose(log, "", 20)
				warningtest.Expect(t, warning.SnapshotFailing, observe(log))
				time.Sleep(time.Minute)
				if s := log.Node().Status(); s.SnapshotIndex != 0 {
					b.Errorf("the status is %+v", s)
				}
				b.propose(log, "x", 1)
				warningtest.ExpectGone(t, warning.SnapshotFailing, observe(log))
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

func TestEmptySaveFailsTheBackup(t *testing.T) {
	t.Parallel()
	for name, open := range map[string]func(*bubble, drystone.Options) *drystone.Log{
		"Save": (*bubble).open,
		"Freeze": func(b *bubble, o drystone.Options) *drystone.Log {
			log := b.open(o)
			log.UseFreeze()
			return log
		},
		"OpenDiskLog": func(b *bubble, o drystone.Options) *drystone.Log { return b.openDisk(o, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(b *bubble) {
				var x latest
				log := follow(open(b, b.options(1, 1)), func(e *drystone.Entry) {
					if !e.Flush {
						x.apply(e)
					}
					if name == "OpenDiskLog" && e.Freeze == nil {
						e.Position()
					}
				})
				b.must(log.Sync(b.Context()))
				b.must(log.Node().Backup(b.Context(), io.Discard)) // no command has been applied
				b.propose(log, "", 1)
				err := log.Node().Backup(b.Context(), io.Discard)
				if !strings.Contains(fmt.Sprint(err), "at least one byte") {
					b.Errorf("Backup returns %v", err)
				}
				b.propose(log, "x", 1)
				b.must(log.Node().Backup(b.Context(), io.Discard))
			})
		})
	}
}

// The program's encoder gives up at the command "bad", and the program ignores that.
func TestEmptySaveSparesTheContinuousBackup(t *testing.T) {
	inBubble(t, func(b *bubble) {
		folder := b.TempDir()
		o := b.options(1, 1, "--backup-to="+folder, "--backup-every=1m", "--backup-keep=1m")
		var x text
		log := follow(b.open(o), func(e *drystone.Entry) {
			if e.Save == nil || !bytes.HasSuffix(x.state, []byte("bad")) {
				x.apply(e)
			}
		})
		b.propose(log, "good", 1)
		time.Sleep(2 * time.Minute)
		b.propose(log, "bad", 1)
		time.Sleep(5 * time.Minute)
		log.Close()

		fulls, err := filepath.Glob(filepath.Join(folder, "*", "full-*.backup"))
		if err != nil || len(fulls) == 0 {
			b.Fatalf("the full backups are %q: %v", fulls, err)
		}
		newest, err := os.ReadFile(fulls[len(fulls)-1])
		b.must(err)
		o = b.options(1, 1)
		o.Dir = b.TempDir()
		b.must(drystone.Restore(o.Dir, bytes.NewReader(newest)))
		var restored text
		b.must(follow(b.open(o), restored.apply).Sync(b.Context()))
		if string(restored.state) != "good" {
			b.Errorf("the newest full backup has the state %q", restored.state)
		}
	})
}

func TestEmptyViewOfAnAppFailsTheBackup(t *testing.T) {
	inBubble(t, func(b *bubble) {
		app := drystone.New[[]float64]("means")
		add := drystone.Write(app, "add", func(s *[]float64, _ *drystone.Context, n int) (int, error) {
			*s = append(*s, 1/float64(n))
			return len(*s), nil
		})
		app.Snapshot(func(s *[]float64) io.WriterTo {
			encoded, _ := json.Marshal(*s) // fails for an infinite value
			return bytes.NewReader(encoded)
		}, func(s *[]float64, from io.Reader) error { return json.NewDecoder(from).Decode(s) })
		n, err := app.Start(b.connect(b.options(1, 1)))
		b.must(err)
		defer n.Close()
		for _, divisor := range []int{2, 0} {
			_, err := add.Call(b.Context(), n, divisor)
			b.must(err)
			err = n.Backup(b.Context(), io.Discard)
			if strings.Contains(fmt.Sprint(err), "at least one byte") != (divisor == 0) {
				b.Errorf("after a division by %d, Backup returns %v", divisor, err)
			}
		}
	})
}

// A Map whose keys were all deleted is the zero state, for which an encoder may write nothing.
func TestEmptyViewOfAnEmptiedMapIsSaved(t *testing.T) {
	inBubble(t, func(b *bubble) {
		type state struct{ keys drystone.Map[int, bool] }
		app := drystone.New[state]("keys")
		toggle := drystone.Write(app, "toggle", func(s *state, _ *drystone.Context, k int) (int, error) {
			if !s.keys.Delete(k) {
				s.keys.Set(k, true)
			}
			return s.keys.Len(), nil
		})
		app.Snapshot(func(*state) io.WriterTo { return bytes.NewReader(nil) },
			func(*state, io.Reader) error { return nil })
		n, err := app.Start(b.connect(b.options(1, 1)))
		b.must(err)
		defer n.Close()
		for range 2 {
			keys, err := toggle.Call(b.Context(), n, 7)
			b.must(err)
			if err := n.Backup(b.Context(), io.Discard); (err == nil) != (keys == 0) {
				b.Errorf("with %d keys, Backup returns %v", keys, err)
			}
		}
	})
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
				b.propose(log, "good", 1)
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
