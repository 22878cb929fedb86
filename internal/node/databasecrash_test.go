package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/simdisk"
	"github.com/drystone-store/drystone/internal/service/application"
	"github.com/drystone-store/drystone/internal/service/diskstate"
	"github.com/drystone-store/drystone/internal/storage"
	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// storedState is a program's database, which outlives its node. Its state is all commands, joined.
type storedState struct {
	mu              sync.Mutex
	state, position []byte
}

func (s *storedState) read() (state, position []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return bytes.Clone(s.state), s.position
}

// storingLoop is the loop of one process. It takes an error of Restore for the end of the stream.
type storingLoop struct {
	stored      *storedState
	dir         disk.Dir // fails once the process is dead
	commitsEach bool
	state       []byte
}

func (l *storingLoop) Run(work func()) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = statemachine.Recovered(p)
		}
	}()
	work()
	return nil
}

func (l *storingLoop) Fail(err error) { panic(err) }

func (l *storingLoop) Deliver(task application.LogTask) (reply []byte) {
	switch {
	case task.Freeze != nil:
		view := bytes.Clone(l.state)
		task.Freeze(func(w io.Writer) error {
			_, err := w.Write(view)
			return err
		})
		return nil
	case task.Restore != nil:
		l.state, _ = io.ReadAll(task.Restore)
	case !task.Flush:
		l.state = append(l.state, task.Command...)
		reply = bytes.Repeat([]byte("r"), len(l.state)%700) // long replies go to the journal
		if !l.commitsEach {
			return reply
		}
	}
	position := task.Position(reply)
	if _, err := l.dir.List(); err != nil {
		panic(err)
	}
	l.stored.mu.Lock()
	defer l.stored.mu.Unlock()
	l.stored.state = bytes.Clone(l.state)
	l.stored.position = position
	return reply
}

// closesOnce is a listener that both a node and its test may close.
type closesOnce struct {
	net.Listener
	once sync.Once
}

func (l *closesOnce) Close() error {
	l.once.Do(func() { l.Listener.Close() })
	return nil
}

// crashingMachine is a computer that restarts its node after each kill or power cut.
type crashingMachine struct {
	cluster *crashingCluster
	config  Config
	mem     *simdisk.Mem
	stored  storedState
	node    atomic.Pointer[Node] // nil while it is down
	crashed atomic.Bool          // the current process has ended
}

// crashingCluster has machines that crash at random operations of their disks.
type crashingCluster struct {
	t        *testing.T
	network  *pipenet.Network
	machines []*crashingMachine
	commands []string // all that were acknowledged
	crashes  atomic.Int32

	// Each start adds a segment to the log, which the next must read. Without a limit, the starts
	// could grow so long that none ends before its crash.
	maxCrashes atomic.Int32

	mu     sync.Mutex
	random *rand.Rand
}

func newCrashingCluster(t *testing.T, size int, seed uint64) *crashingCluster {
	c := &crashingCluster{t: t, network: pipenet.New(), random: rand.New(rand.NewPCG(seed, 0))}
	peers := map[uint64]string{}
	for id := range uint64(size) {
		peers[id+1] = pipenet.NewAddress()
	}
	for id := range uint64(size) {
		m := &crashingMachine{cluster: c, config: Config{
			ID: id + 1, Cluster: peers, Dial: c.network.Dial, HasDatabase: true,
			Heartbeat: 20 * time.Millisecond, Election: 200 * time.Millisecond,
			SelfRepair:   seed%4 < 2,
			SegmentBytes: 256 << 10, SnapshotCount: []uint64{5, 20, 10000}[seed%3],
			Logger: slog.New(slog.DiscardHandler),
		}}
		m.emptyDirectory()
		c.machines = append(c.machines, m)
	}
	return c
}

func (c *crashingCluster) draw(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.random.IntN(n)
}

func (m *crashingMachine) emptyDirectory() {
	c := m.cluster
	m.mem = simdisk.NewMem(uint64(c.draw(1 << 30)))
	m.mem.SetHook(func(simdisk.Op) error {
		mayCrash := c.crashes.Load() < c.maxCrashes.Load()
		if !mayCrash || c.draw(50*len(c.machines)) > 0 || m.crashed.Swap(true) {
			return nil
		}
		c.crashes.Add(1)
		if c.draw(2) == 0 {
			return simdisk.ErrCrashed
		}
		m.mem.Kill()
		return nil
	})
}

// runProcess runs a node until it crashes or ctx ends. Any other end fails the test.
func (m *crashingMachine) runProcess(ctx context.Context) {
	c := m.cluster
	m.crashed.Store(false)
	dir := m.mem.Dir()
	state, position := m.stored.read()
	loop := &storingLoop{stored: &m.stored, dir: dir, commitsEach: c.draw(2) == 0, state: state}
	machine, err := diskstate.New(loop, func([]byte) bool { return false }, position)
	config := m.config
	config.HasPosition = len(position) > 0
	config.Machine = func() statemachine.Machine { return machine }
	listener := &closesOnce{Listener: c.network.Listen(config.Cluster[config.ID])}
	defer listener.Close()
	config.PeerListener = listener
	if err := errors.Join(err, config.setDefaults()); err != nil {
		c.t.Error(err)
		return
	}
	n, err := load(open(config, dir, func() {}))
	if err == nil {
		m.node.Store(n)
		for ctx.Err() == nil && !m.crashed.Load() && n.Err() == nil {
			time.Sleep(5 * time.Millisecond)
		}
		m.node.Store(nil)
		err = n.Err()
		if s := n.status(); s.Health == "quarantined" && !m.crashed.Load() {
			c.t.Errorf("node %d is quarantined: %s", config.ID, s.Reason)
		}
		Kill(n)
	}
	machine.Close()
	// A crash is no excuse for a refusal of the program's database or of the program's own files.
	if err != nil && (!m.crashed.Load() || strings.Contains(err.Error(), "the program's")) {
		c.t.Errorf("node %d has stopped: %v", config.ID, err)
	}
}

// run has commands applied while the machines crash, and checks each database. It calls last, if
// that is not nil, before it stops the nodes.
func (c *crashingCluster) run(last func()) {
	ctx, cancel := context.WithCancel(c.t.Context())
	var machines sync.WaitGroup
	defer machines.Wait()
	defer cancel()
	c.maxCrashes.Store(c.crashes.Load() + 40)
	for _, m := range c.machines {
		machines.Go(func() {
			for ctx.Err() == nil && !c.t.Failed() {
				m.runProcess(ctx)
				time.Sleep(time.Duration(c.draw(500)) * time.Millisecond)
			}
		})
	}
	const writers, commandsEach = 3, 15
	var writing sync.WaitGroup
	for range writers {
		first := len(c.commands)
		for i := range commandsEach {
			c.commands = append(c.commands, fmt.Sprint(first+i, " "))
		}
		own := c.commands[first:]
		writing.Go(func() {
			for _, command := range own {
				c.write(command)
				c.write(command) // a duplicate is in the log, but gets no op
			}
		})
	}
	writing.Wait()
	c.maxCrashes.Store(0)
	if c.t.Failed() {
		c.t.FailNow()
	}
	c.awaitDatabases()
	if last != nil {
		last()
	}
}

func (c *crashingCluster) write(command string) {
	r := request(command)
	r.Identity.Key = strings.TrimSpace(command)
	for end := time.Now().Add(5 * time.Minute); !c.t.Failed(); {
		time.Sleep(10 * time.Millisecond)
		if time.Now().After(end) {
			c.t.Errorf("the command %q is not applied after %d crashes", command, c.crashes.Load())
		}
		n := c.machines[c.draw(len(c.machines))].node.Load()
		if n == nil {
			continue
		}
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		result, _ := n.Do(ctx, r)
		cancel()
		if result.Outcome == api.Applied {
			return
		}
	}
}

// awaitDatabases waits until each node serves a read, and its database has each command once.
func (c *crashingCluster) awaitDatabases() {
	want := slices.Sorted(strings.FieldsSeq(strings.Join(c.commands, "")))
	for _, m := range c.machines {
		poll.Eventually(c.t, "a node serves a read", func() bool {
			ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
			defer cancel()
			n := m.node.Load()
			return c.t.Failed() || n != nil && n.Query(ctx, nil, api.ReadOptions{}).Code == ""
		})
		state, _ := m.stored.read()
		if got := slices.Sorted(strings.FieldsSeq(string(state))); !slices.Equal(got, want) {
			c.t.Fatalf("node %d has %q, want %d commands", m.config.ID, state, len(want))
		}
	}
}

// backUp returns the whole state of the first node.
func (c *crashingCluster) backUp() storage.Source {
	n := c.machines[0].node.Load()
	src := storage.Source{Cluster: n.identity().Cluster}
	var content bytes.Buffer
	failure, err := withWholeState(c.t.Context(), n.joined(), func(deliver func(error)) {
		meta, frozen, err := n.joined().applier.Freeze()
		if err == nil {
			src.Snapshot = meta
			_, err = frozen.WriteTo(&content)
		}
		deliver(err)
	})
	if err := errors.Join(failure, err); err != nil {
		c.t.Fatal(err)
	}
	src.Content = func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}
	return src
}

// restore gives all machines new directories, of which the first has a backup. The databases stay.
func (c *crashingCluster) restore(backup storage.Source) {
	for _, m := range c.machines {
		m.emptyDirectory()
	}
	if _, err := storage.WriteRestored(c.machines[0].mem.Dir(), backup); err != nil {
		c.t.Fatal(err)
	}
}

// recoverFirst recovers the first machine's directory, and empties the others. The databases stay.
func (c *crashingCluster) recoverFirst() {
	survivor := c.machines[0]
	dir := survivor.mem.Dir()
	stopped, err := storage.ReadStopped(dir)
	if err == nil {
		_, err = storage.Recover(dir, stopped, discardingArchive{dir})
	}
	if err != nil {
		c.t.Fatal(err)
	}
	for _, m := range c.machines[1:] {
		m.emptyDirectory()
	}
}

// discardingArchive is the archive of a recovery, which keeps no files.
type discardingArchive struct{ dir disk.Dir }

func (a discardingArchive) Prepare() error { return nil }

func (a discardingArchive) Move(name, _ string) error { return a.dir.Remove(name) }

// A node with a database is killed or loses its power at any operation of its disk, also while it
// starts, saves or receives a snapshot, or replays restored or recovered data. It never stops for
// another reason, such as a database that seems to be ahead of its log.
func TestDatabaseSurvivesCrashes(t *testing.T) {
	for seed := range uint64(slow.Rounds(2, 36)) {
		t.Run(fmt.Sprint("seed", seed), func(t *testing.T) {
			localcluster.InBubble(t, func(t *testing.T) {
				c := newCrashingCluster(t, []int{1, 3}[seed%2], seed)
				var backup storage.Source
				c.run(nil)
				c.recoverFirst()
				c.run(func() { backup = c.backUp() })
				c.restore(backup)
				c.run(nil)
				if c.crashes.Load() == 0 {
					t.Error("no machine has crashed")
				}
				t.Logf("%d crashes", c.crashes.Load())
			})
		})
	}
}
