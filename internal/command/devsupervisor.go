package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/bind"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/idempotency"
	"github.com/drystone-store/drystone/internal/logqueue"
	"github.com/drystone-store/drystone/internal/process"
	"github.com/drystone-store/drystone/internal/words"
)

// supervisor runs the nodes of a dev cluster as its children.
type supervisor struct {
	app    *App
	dir    string // absolute
	record *devRecord
	nodes  []*devNode
	words  *logqueue.Queue // messages for the user; a terminal that is stopped delays no node
	down   chan struct{}
	once   sync.Once
	lost   chan *Failure     // all nodes have ended by themselves before the cluster was up
	keys   idempotency.Table // of the actions that nodes have asked for
}

// devFlags are the flags of dev.
type devFlags struct {
	app      *App
	nodes    int // 0: as before, or 3
	dir      string
	ports    devPorts
	reset    bool
	detach   bool
	engine   string   // "": as before, or native
	record   string   // a file for what the cluster does; "": none
	readyFD  int      // of a detached one: where to tell the terminal that it is ready
	forNodes []string // flags passed on to every node
}

// superviseDev runs a dev cluster until it is told to end. ready is called once, with the banner.
func superviseDev(f *devFlags, stderr io.Writer, ready func(banner string)) error {
	dir, err := filepath.Abs(f.dir)
	if err != nil {
		return Failed("--dir %s: %s", f.dir, words.Cause(err))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Failed("--dir %s: %s", dir, words.File(err))
	}
	unlock, err := f.app.lockDev(dir)
	if err != nil {
		return err
	}
	defer unlock()
	old, err := readDevRecord(dir)
	if f.reset {
		if old != nil { // the data goes, and the rest is as before
			f.nodes, f.ports.base = cmp.Or(f.nodes, len(old.Nodes)), cmp.Or(f.ports.base, old.Base)
			f.ports.step = cmp.Or(f.ports.step, old.Step)
			f.engine, old = cmp.Or(f.engine, old.Engine), nil
		}
		err = resetDev(dir)
	}
	if err != nil {
		return err
	}
	record, err := planDev(dir, f.nodes, f.ports, f.app.port()-1, old)
	if err != nil {
		return err
	}
	if err := record.chooseEngine(dir, f.engine, old); err != nil {
		return err
	}
	defer logqueue.IgnoreSIGPIPE()()
	news := logqueue.New(f.app.Name, stderr, func(lines int) []byte {
		return fmt.Appendf(nil, "%s missing here: nobody read them\n", words.Plural(lines, "line"))
	})
	defer news.Close()
	s := &supervisor{
		app: f.app, dir: dir, record: record, words: news, down: make(chan struct{}),
		lost: make(chan *Failure, 1),
	}
	if n := len(record.Nodes); n%2 == 0 {
		fmt.Fprintln(s.words, "warning:", evenWords(n))
	}
	return s.run(f, ready)
}

func (s *supervisor) run(f *devFlags, ready func(string)) error {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP, os.Interrupt)
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	if err := s.probePorts(ctx); err != nil {
		return err
	}
	control, err := s.listenControl()
	if err != nil {
		return err
	}
	defer control.Close()
	s.record.PID = os.Getpid()
	if err := s.record.write(s.dir); err != nil {
		return err
	}
	starter := process.NewStarter()
	for _, site := range s.record.Nodes {
		n := &devNode{
			app: s.app, site: site, dir: s.dir, starter: starter, words: s.words,
			args: s.serveArgs(site, f.forNodes),
		}
		s.nodes = append(s.nodes, n)
		if err := n.start(); err != nil {
			return errors.Join(err, s.stopAll(nil))
		}
	}
	recorded, err := s.recordTo(f.record)
	if err != nil {
		return errors.Join(err, s.stopAll(nil))
	}
	go s.serveControl(control)
	go s.announce(ctx, ready)

	var lost error
	select {
	case <-s.down:
	case <-signals:
	case lost = <-s.lost:
	}
	cancel()
	fmt.Fprintln(s.words, "stopping all nodes; their data stays in", s.dir)
	err = errors.Join(s.stopAll(signals), recorded())
	s.record.PID = 0
	return errors.Join(lost, err, s.record.write(s.dir))
}

// allEnded says why no node runs, if all have ended by themselves.
func (s *supervisor) allEnded() *Failure {
	for _, n := range s.nodes {
		if n.view().State != devEnded {
			return nil
		}
	}
	n := s.nodes[0]
	n.mu.Lock()
	defer n.mu.Unlock()
	f := Failed("all nodes have ended at their start (%s)", n.detail)
	if len(n.said) > 0 {
		f.Text = fmt.Sprintf("all nodes have ended at their start; node %d says:\n  %s", n.site.ID,
			strings.Join(n.said, "\n  "))
	}
	return f.WithNext("More may be in its log: %s", n.site.Log)
}

// probePorts returns an error for a busy port, before any node is started.
func (s *supervisor) probePorts(ctx context.Context) error {
	for _, site := range s.record.Nodes {
		for _, p := range []struct{ what, address string }{
			{fmt.Sprintf("peers of node %d", site.ID), site.Peer},
			{fmt.Sprintf("HTTP of node %d", site.ID), site.HTTP},
		} {
			l, err := bind.Listen(ctx, p.what, p.address, func(why string) {
				fmt.Fprintln(s.words, why)
			})
			if err != nil {
				return s.record.elsewhere(err)
			}
			l.Close()
		}
	}
	return nil
}

func (s *supervisor) serveArgs(site devSite, more []string) []string {
	args := []string{
		"serve", "--id", strconv.FormatUint(site.ID, 10), "--cluster", s.record.members().String(),
		"--peer", site.Peer, "--http", site.HTTP, "--dir", site.Dir,
		"--engine", s.record.Engine, "--enable-faults", "--dev", s.dir,
	}
	return append(args, more...)
}

// stopAll ends every node. Another signal kills those that take their time.
func (s *supervisor) stopAll(signals <-chan os.Signal) error {
	var each sync.WaitGroup
	failures := make([]error, len(s.nodes))
	for i, n := range s.nodes {
		each.Go(func() {
			n.action.Lock()
			defer n.action.Unlock()
			if n.alive() {
				failures[i] = n.end(devStopped)
			}
		})
	}
	stopped := make(chan struct{})
	go func() {
		each.Wait()
		close(stopped)
	}()
	select {
	case <-stopped:
	case <-signals:
		for _, n := range s.nodes {
			n.mu.Lock()
			if n.running() {
				// The goroutine above waits for the process, and reports what fails.
				_ = n.process.Signal(syscall.SIGKILL)
			}
			n.mu.Unlock()
		}
		<-stopped
	}
	return errors.Join(failures...)
}

// announce prints the banner once the nodes have a leader and its log, or says what it waits for.
func (s *supervisor) announce(ctx context.Context, ready func(string)) {
	began := time.Now()
	look := time.NewTicker(10 * time.Millisecond)
	defer look.Stop()
	told := false
	for {
		for _, n := range s.nodes {
			if answers(ctx, "http://"+n.site.HTTP+"/readyz") {
				var others sync.WaitGroup
				for _, other := range s.nodes {
					others.Go(func() { _ = other.catchesUp(ctx) }) // one that ends says so itself
				}
				if others.Wait(); ctx.Err() != nil {
					return
				}
				ready(s.banner(time.Since(began), s.firstMember(ctx, "http://"+n.site.HTTP)))
				return
			}
		}
		if f := s.allEnded(); f != nil {
			s.lost <- f
			return
		}
		if !told && time.Since(began) > 10*time.Second {
			told = true
			fmt.Fprintf(s.words, "no leader after 10 s; `drystone dev status%s` shows each node, and "+
				"the logs are in %s\n", s.app.dirFlag(s.dir), s.dir)
		}
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
	}
}

// firstMember returns the URL of the first node that is still a member. ready is a node that knows
// the members.
func (s *supervisor) firstMember(ctx context.Context, ready string) string {
	status, err := httpclient.Status(ctx, ready, "")
	if err != nil {
		return ready
	}
	for _, n := range s.nodes {
		known := func(m api.MemberStatus) bool { return m.ID == n.site.ID }
		if slices.ContainsFunc(status.Members, known) {
			return "http://" + n.site.HTTP
		}
	}
	return ready
}

// lockDev makes sure that one supervisor runs in a directory.
func (a *App) lockDev(dir string) (unlock func(), err error) {
	path := filepath.Join(dir, "dev.lock")
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, Failed("%s: %s", path, words.File(err))
	}
	if syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) != nil {
		f.Close()
		holder := "another process"
		if r, err := readDevRecord(dir); err == nil && r != nil && r.PID != 0 {
			holder = fmt.Sprintf("process %d", r.PID)
		}
		return nil, Failed("a dev cluster runs in %s already (%s)", dir, holder).
			WithNext("`drystone dev status%[1]s` shows it, `drystone dev down%[1]s` ends it.",
				a.dirFlag(dir))
	}
	return func() { f.Close() }, nil
}

// dirFlag is how another terminal names the directory of a dev cluster; nothing for the default.
func (a *App) dirFlag(dir string) string {
	if usual, err := filepath.Abs(a.dir()); err == nil && usual == dir {
		return ""
	}
	return " --dir " + words.Shell(dir)
}

// controlAddress is the path of the control socket. The kernel takes at most 107 bytes, so a long
// one goes through the open directory.
func controlAddress(dir string) (path string, done func(), err error) {
	const most = 107
	path = filepath.Join(dir, "dev.sock")
	if len(path) <= most {
		return path, func() {}, nil
	}
	f, err := os.Open(dir)
	if err != nil {
		return "", nil, Failed("%s: %s", dir, words.File(err))
	}
	return fmt.Sprintf("/proc/self/fd/%d/dev.sock", f.Fd()), func() { f.Close() }, nil
}

func (s *supervisor) listenControl() (net.Listener, error) {
	path, done, err := controlAddress(s.dir)
	if err != nil {
		return nil, err
	}
	defer done()
	// Left by one that was killed: the lock says that nobody listens there.
	_ = os.Remove(path)
	l, err := net.Listen("unix", path)
	if err != nil {
		return nil, Failed("control socket %s: %s", filepath.Join(s.dir, "dev.sock"), words.Cause(err))
	}
	if u, ok := l.(*net.UnixListener); ok {
		u.SetUnlinkOnClose(false)
	}
	return &controlListener{l, filepath.Join(s.dir, "dev.sock")}, nil
}

// controlListener removes its socket by its real name.
type controlListener struct {
	net.Listener
	path string
}

func (l *controlListener) Close() error {
	return errors.Join(l.Listener.Close(), os.Remove(l.path))
}
