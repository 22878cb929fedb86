package framework

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
	"github.com/drystone-store/drystone/raft"
)

func TestClosedNodeRefusesCallsAndDoesNotLead(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.open(b.options(1, 1)), ignoreEntry)
		b.propose(log, "x", 1)
		b.must(log.Close())
		for name, call := range callsOf(log) {
			var err error
			b.takes(0, time.Second, func() { err = call(within(b.T, time.Hour)) })
			code := client.CodeUnreachable
			if name == "Backup" {
				code = "draining"
			}
			wantError(b.T, err, code, client.OutcomeNotApplied, "")
			if !errors.Is(err, drystone.ErrClosed) || strings.Contains(err.Error(), "http:") {
				b.Errorf("%s fails with %v", name, err)
			}
		}
		s := log.Node().Status()
		if s.Role != client.RoleFollower || s.LeaderID != 0 || s.Health != client.HealthNoLeader {
			b.Errorf("the role is %s, the leader %d, and the health %s", s.Role, s.LeaderID, s.Health)
		}
		var metrics strings.Builder
		b.must(log.Node().WriteMetrics(&metrics))
		for _, line := range []string{"drystone_is_leader 0", `drystone_health{state="ok"} 0`} {
			if !strings.Contains(metrics.String(), line+"\n") {
				b.Errorf("the metrics lack %s", line)
			}
		}
	})
}

func TestConstantsOfClientMatchTheNode(t *testing.T) {
	for constant, value := range map[string]string{
		client.RoleLeader:          raft.Leader.String(),
		client.RoleFollower:        raft.Follower.String(),
		client.RolePreCandidate:    raft.PreCandidate.String(),
		client.RoleCandidate:       raft.Candidate.String(),
		client.CodeMemberExists:    string(api.CodeMemberExists),
		client.HealthOK:            string(api.HealthOK),
		client.HealthBootstrapping: string(api.HealthBootstrapping),
		client.HealthNoLeader:      string(api.HealthNoLeader),
		client.HealthDegraded:      string(api.HealthDegraded),
		client.HealthDiskFull:      string(api.HealthDiskFull),
		client.HealthMemoryFull:    string(api.HealthMemoryFull),
		client.HealthDiskStalled:   string(api.HealthDiskStalled),
		client.HealthQuarantined:   string(api.HealthQuarantined),
		client.HealthNeedsUpgrade:  string(api.HealthNeedsUpgrade),
	} {
		if constant != value {
			t.Errorf("the client has %q for %q", constant, value)
		}
	}
}

// The error looks like that of a full disk, which the node would otherwise try again.
func TestFailStopsTheNode(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]func(*drystone.Entry){
		"at a command": func(e *drystone.Entry) {
			if e.Command != nil {
				e.Fail(syscall.ENOSPC)
			}
		},
		"at the first entry": func(e *drystone.Entry) { e.Fail(syscall.ENOSPC) },
		"after the body": func(e *drystone.Entry) {
			time.AfterFunc(time.Second, func() { e.Fail(syscall.ENOSPC) })
		},
	} {
		for _, state := range []string{"memory", "disk"} {
			t.Run(name+"/"+state, func(t *testing.T) {
				inBubble(t, func(b *bubble) {
					open := b.open
					if state == "disk" {
						open = func(o drystone.Options) *drystone.Log { return b.openDisk(o, nil) }
					}
					log := follow(open(b.options(1, 1)), func(e *drystone.Entry) {
						fails(e)
						e.Position()
					})
					_, err := log.Propose(within(b.T, time.Hour), []byte("x"))
					if name != "after the body" && !errors.Is(err, drystone.ErrClosed) {
						b.Errorf("Propose returns %v", err)
					}
					if err := log.Node().Wait(); !errors.Is(err, syscall.ENOSPC) {
						b.Errorf("Wait returns %v", err)
					}
				})
			})
		}
	}
}

// hangingListener blocks in Accept and in Close.
type hangingListener struct {
	net.Listener
	block func()
}

func (l hangingListener) Accept() (net.Conn, error) {
	l.block()
	return nil, net.ErrClosed
}

func (l hangingListener) Close() error {
	l.block()
	return nil
}

// blockingWriter is an io.Writer that calls a function, which may block, for each write.
type blockingWriter func()

func (f blockingWriter) Write(b []byte) (int, error) {
	f()
	return len(b), nil
}

// hangingOptions returns options whose listener and Dial block.
func (b *bubble) hangingOptions(size int) drystone.Options {
	block, o := b.blockUntilEnd(), b.options(1, size)
	o.Listener = hangingListener{b.network.Listen("unused"), block}
	o.Dial = func(context.Context, string) (net.Conn, error) {
		block()
		return nil, net.ErrClosed
	}
	return o
}

func TestHangingOptionsDelayNoStop(t *testing.T) {
	inBubble(t, func(b *bubble) {
		alone := follow(b.open(b.hangingOptions(1)), ignoreEntry)
		b.propose(alone, "x", 1)
		dialing := follow(b.open(b.hangingOptions(2)), ignoreEntry)
		time.Sleep(time.Second)
		for _, log := range []*drystone.Log{alone, dialing} {
			b.takes(0, 3*time.Second, func() { b.must(errors.Join(log.Close(), log.Node().Wait())) })
		}
		invalid, unusable := b.hangingOptions(1), b.hangingOptions(1)
		invalid.Flags = []string{"--no-such-flag"}
		unusable.HTTP = "127.0.0.1:99999"
		for _, o := range []drystone.Options{invalid, unusable} {
			b.takes(0, 3*time.Second, func() {
				if _, err := drystone.OpenLog(o); err == nil {
					b.Error("a node has started with invalid options")
				}
			})
		}
	})
}

// The node logs under locks, and a bubble's clock stands still while a goroutine waits for one.
func TestHangingLogDelaysNoWrite(t *testing.T) {
	t.Parallel()
	output := blockingWriter(func() { <-t.Context().Done() })
	o := drystone.Options{Dir: t.TempDir(), Log: slog.New(slog.NewTextHandler(output, nil))}
	log, err := drystone.OpenLog(o)
	if err != nil {
		t.Fatal(err)
	}
	_, err = follow(log, ignoreEntry).Propose(within(t, time.Minute), []byte("x"))
	if err := errors.Join(err, log.Close()); err != nil {
		t.Error(err)
	}
}

func TestHangingFreezeDelaysCloseForItsTimeout(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := b.open(b.options(1, 1, "--snapshot-entries=1"))
		log.UseFreeze()
		follow(log, func(e *drystone.Entry) {
			if e.Freeze != nil {
				e.Freeze(func(io.Writer) error {
					b.blockUntilEnd()()
					return nil
				})
			}
		})
		b.propose(log, "x", 1)
		b.takes(10*time.Second, 11*time.Second, func() { log.Close() })
	})
}

// failingListener fails while isBroken is set.
type failingListener struct {
	net.Listener
	isBroken *atomic.Bool
}

func (l failingListener) Accept() (net.Conn, error) {
	if l.isBroken.Load() {
		return nil, errors.New("mux: listener closed")
	}
	return l.Listener.Accept()
}

func TestFailingListenerIsAWarning(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var lines warningtest.Log
		var isBroken atomic.Bool
		isBroken.Store(true)
		o := b.options(1, 1)
		o.Listener = failingListener{b.network.Listen("unused"), &isBroken}
		o.Log = lines.Logger()
		observed := warningtest.InProcess(follow(b.open(o), ignoreEntry).Node(), "", &lines)
		t := b.T
		message := warningtest.Expect(t, warning.PeerListenerFailing, observed)
		if !strings.Contains(message, "mux: listener closed") {
			b.Errorf("the warning is %q", message)
		}
		isBroken.Store(false)
		warningtest.ExpectGone(b, warning.PeerListenerFailing, observed)
	})
}

func TestStalledBackupDelaysNoRestore(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"memory", "disk"} {
		t.Run(state, func(t *testing.T) {
			inBubble(t, func(b *bubble) { checkStalledBackup(b, state == "disk") })
		})
	}
}

func checkStalledBackup(b *bubble, isOnDisk bool) {
	var logs []*drystone.Log
	var restores atomic.Int32
	for id := 1; id <= 3; id++ {
		o := b.options(id, 3, "--snapshot-entries=1", "--trailing-bytes=1")
		if isOnDisk {
			logs = append(logs, b.openDisk(o, nil))
		} else {
			logs = append(logs, b.open(o))
		}
		logs[id-1].UseFreeze()
		var views sync.WaitGroup
		connection := make(chan struct{}, 1) // as to a database that has only one
		follow(logs[id-1], func(e *drystone.Entry) {
			if e.Restore != nil {
				b.takes(0, 0, views.Wait)
				if n, _ := io.Copy(io.Discard, e.Restore); n > 0 && id == 3 {
					restores.Add(1)
				}
			}
			if e.Freeze != nil {
				views.Add(1)
				e.Freeze(func(w io.Writer) error {
					defer views.Done()
					connection <- struct{}{}
					defer func() { <-connection }()
					_, err := w.Write(make([]byte, 1<<20))
					return err
				})
			}
			e.Position()
		})
	}
	_, err := logs[0].Node().TransferLeadership(b.Context(), 1)
	b.must(err)
	follower, resume, failed := logs[2], make(chan struct{}), make(chan error)
	go func() { failed <- follower.Node().Backup(b.Context(), blockingWriter(func() { <-resume })) }()
	time.Sleep(time.Second)
	b.propose(follower, "makes a measurement due", 1)
	time.Sleep(2 * time.Second)
	b.isolate("node3")
	for last := follower.Node().Status().LastIndex; logs[0].Node().Status().FirstIndex < last+5; {
		b.propose(logs[0], "x", 1)
		time.Sleep(time.Second)
	}
	b.isolate("")
	b.must(follower.Sync(within(b.T, time.Minute)))
	if restores.Load() == 0 {
		b.Error("the follower has caught up without a snapshot")
	}
	b.takes(0, 2*time.Second, func() { b.must(follower.Close()) })
	close(resume)
	if err := <-failed; !errors.Is(err, drystone.ErrClosed) {
		b.Errorf("the backup ends with %v", err)
	}
}
