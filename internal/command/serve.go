package command

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/bind"
	"github.com/drystone-store/drystone/internal/command/logqueue"
	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// stopTimeout is how long a graceful stop waits for the requests in progress.
const stopTimeout = 10 * time.Second

// signalDebounce is how long after a signal another one counts as the same signal. timeout(1) and
// other tools signal the process and then its group.
const signalDebounce = 100 * time.Millisecond

// loadStopTimeout replaces stopTimeout while the node is loading its data. No request is in
// progress then, and the directory is consistent at any moment.
const loadStopTimeout = time.Second

func newServeCommand(g *Globals) *cobra.Command {
	f := serveFlags{app: g.app}
	c := &cobra.Command{
		Use:   "serve",
		Short: "Run one node",
		Long: `Run one node of a cluster until SIGTERM or Ctrl-C. A second signal stops it immediately.
SIGHUP is ignored: the node reloads its certificate and tokens files by itself.

Every flag is also an environment variable (--log-level is ` + g.app.env("log-level") + `) and a key in
the TOML file given with --config (log-level = "debug"). Flags override the environment, which
overrides the file. If any of these flags is given, the word serve may be omitted.`,
		Example: `  drystone serve
  drystone serve --id 1 --cluster http://127.0.0.1:12379 --port 12380
  drystone serve --id 2 --cluster 10.0.0.1:12379,10.0.0.2:12379,10.0.0.3:12379 \
    --http 10.0.0.2:12380 --certs certs`,
		Args: NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			from, strange, err := f.app.fill(c.LocalNonPersistentFlags(), os.Environ())
			if err != nil {
				return err
			}
			engine, err := f.app.engines().Named(f.engine)
			if err != nil {
				return err
			}
			plan, err := f.plan(from)
			if err != nil {
				return err
			}
			if err := checkDir(plan.dir); err != nil {
				return err
			}
			defer logqueue.IgnoreSIGPIPE()()
			logger, lines, err := f.app.newLogger(c.ErrOrStderr(), f.logFormat, f.logLevel)
			if err != nil {
				return err
			}
			defer lines.Close()
			defer ignoreHangUp(logger)()
			for _, name := range strange {
				logger.Warn("ignoring an environment variable that is "+
					"not a setting of "+f.app.Name, "name", name)
			}
			for _, warning := range f.app.defaultWarnings(c.LocalNonPersistentFlags(), from) {
				logger.Warn(warning)
			}
			s := &running{
				flags: &f, plan: plan, engine: engine, from: from, log: logger,
				given: shown(c.LocalNonPersistentFlags(), from),
			}
			if err := s.run(); err != nil {
				// Write it through the log's queue, because standard error may hang.
				return &Failure{Status: f.app.report(err, c, escaping{lines})}
			}
			return nil
		},
	}
	f.register(c.Flags())
	g.app.describeSettings(c.Flags())
	return c
}

// ignoreHangUp keeps SIGHUP from ending the process, until stop is called. Hooks send it after they
// renew a certificate or rotate a log, and systemd does not restart a process that it has ended.
func ignoreHangUp(log *slog.Logger) (stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGHUP)
	go func() {
		for range signals {
			log.Info("ignoring SIGHUP: changed certificate and tokens files count without a signal, " +
				"and other settings need a restart")
		}
	}()
	return func() {
		signal.Stop(signals)
		close(signals)
	}
}

// running is a server that the command line has started.
type running struct {
	flags  *serveFlags
	plan   *servePlan
	engine replica.EngineKind
	from   sources
	given  map[string]string
	log    *slog.Logger

	*server.Server
	endWork func() // and waits until it has ended
}

func (s *running) run() error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	defer signal.Stop(signals)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	// Ports first: a busy one is reported before anything of the directory is touched.
	asked, listening := signal.NotifyContext(ctx, syscall.SIGTERM, os.Interrupt)
	defer listening()
	listener, err := bind.Listen(asked, "HTTP", s.plan.httpListen, s.waits)
	if err != nil {
		return err
	}
	defer listener.Close()
	peers, err := s.listenForPeers(asked)
	if err != nil {
		return err
	}
	defer peers.Close()
	resp, err := s.listenForRESP(asked)
	if err != nil {
		return err
	}
	s.plan.advertiseHTTP = s.plan.advertised(s.plan.advertiseHTTP, listener.Addr().String())
	config := s.config(listener, peers)
	if resp != nil {
		defer resp.Close()
		config.RESP, config.NewRESP, config.RESPWait = resp, s.flags.app.RESP, s.flags.resp.wait
		config.Hosts = append(config.Hosts, s.flags.resp.listen) // it may have a name
		config.Node.AdvertiseRESP = s.plan.advertised(s.flags.resp.advertise, resp.Addr().String())
	}
	if r := &s.flags.resp; resp != nil && r.sentinel != "" {
		if config.Sentinel, err = bind.Listen(asked, "Sentinel", r.sentinel, s.waits); err != nil {
			return err
		}
		defer config.Sentinel.Close()
		config.Hosts = append(config.Hosts, r.sentinel)
		config.Node.AdvertiseSentinel = s.plan.advertised(r.advertiseSentinel,
			config.Sentinel.Addr().String())
	}
	listening()

	started := make(chan error, 1)
	go func() {
		var err error
		s.Server, err = server.Start(config)
		started <- err
	}()
	select {
	case err := <-started:
		if err != nil {
			return startError(s.plan, err)
		}
	case sig := <-signals: // a disk may hang
		s.log.Info("stopped during startup", "signal", sig.String())
		return nil
	}
	s.flags.warnOfSettings(&config.Node)
	go s.compareSettings(ctx)
	failed := s.work()
	select {
	case sig := <-signals:
		return s.stop(signals, "signal", sig.String())
	case err := <-failed:
		return errors.Join(Errorf("the node has stopped: %v", err), s.stop(signals, "error", err))
	case <-s.Done():
		return exitError(s.plan, s.Err())
	}
}

// work starts the work that the application has beside a node. It returns its error.
func (s *running) work() <-chan error {
	failed := make(chan error, 1)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan struct{})
	s.endWork = func() { cancel(); <-ended }
	go func() {
		defer close(ended)
		select {
		case <-s.Loaded():
		case <-ctx.Done():
			return
		}
		if do := s.flags.app.Work; do != nil {
			if err := do(ctx, s.Server); err != nil && ctx.Err() == nil {
				failed <- err
			}
		}
	}()
	return failed
}

// waits logs why the node has not started yet.
func (s *running) waits(why string) { s.log.Warn(why) }

// stop ends the node gracefully, and logs why. Another signal ends it at once, and so does a limit,
// because a disk may hang.
func (s *running) stop(signals <-chan os.Signal, why ...any) error {
	what, limit := "rejecting new requests, and finishing those in progress",
		stopTimeout+server.Grace
	select {
	case <-s.Loaded():
	default:
		what, limit = "the node was still loading its data; the data is unchanged", loadStopTimeout
	}
	s.log.Info("stopping: "+what, why...)
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		s.endWork()
		if err := s.Close(ctx); err != nil {
			s.log.Warn(err.Error(), "bound", stopTimeout)
		}
	}()
	if sig := another(signals, time.Now(), earlier(stopped, limit)); sig != nil {
		return Errorf("stopped immediately by a second signal (%s); the log on disk is intact", sig)
	}
	if err := s.Err(); err != nil { // it had failed as the signal came
		return exitError(s.plan, err)
	}
	s.log.Info("stopped")
	return nil
}

// earlier is closed with done, or after a limit.
func earlier(done <-chan struct{}, limit time.Duration) chan struct{} {
	either := make(chan struct{})
	go func() {
		defer close(either)
		select {
		case <-done:
		case <-time.After(limit):
		}
	}()
	return either
}

// another waits for a second signal, and ignores one that belongs to the first. nil: the node has
// stopped before.
func another(signals <-chan os.Signal, first time.Time, stopped <-chan struct{}) os.Signal {
	for {
		select {
		case <-stopped:
			return nil
		case sig := <-signals:
			if time.Since(first) > signalDebounce {
				return sig
			}
		}
	}
}

func (s *running) config(http, peers net.Listener) server.Config {
	f, p := s.flags, s.plan
	c := node.Config{
		ID: f.id, Engine: s.engine, Cluster: p.members, Join: p.join, Dir: p.dir,
		PeerListen: p.peerListen, PeerListener: peers,
		AdvertisePeer: p.advertisePeer, AdvertiseHTTP: p.advertiseHTTP,
		Version: f.app.Version, Flags: s.given,
		Machine: func() statemachine.Machine { return f.app.Machine(s.log) }, Logger: s.log,
	}
	config := server.Config{
		HTTP: p.httpListen, Listener: http, Node: c, FitCollector: true,
		Application: f.app.API, Routes: f.app.Routes,
	}
	f.tune(&config)
	if f.dev != "" {
		config.Process = f.app.devProgram().ProcessFunc(f.dev)
	}
	return config
}

// warnOfSettings logs settings that are allowed but rarely intended.
func (f *serveFlags) warnOfSettings(c *node.Config) {
	if n := len(c.Cluster); n > 0 && n%2 == 0 && len(c.Join) == 0 {
		c.Logger.Warn(words.EvenClusterWarning(n))
	}
	if f.unsafeNoFsync {
		c.Logger.Warn("--unsafe-no-fsync: a power failure can lose acknowledged writes")
	}
	if f.insecureBind && !f.isSecure() {
		c.Logger.Warn("--insecure-bind: anyone who can reach these addresses can read and write")
	}
}

// compareSettings logs the flags that differ from the cluster's settings, once these are known. The
// cluster's settings are used.
func (s *running) compareSettings(ctx context.Context) {
	look := time.NewTicker(100 * time.Millisecond)
	defer look.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-look.C:
		}
		status, err := s.Node().Status(ctx, 0)
		if err != nil {
			return
		}
		// Some entry of this term is applied: the settings are in the log before any request.
		if status.LeaderID == 0 || status.Op == 0 {
			continue
		}
		for _, d := range settingDifferences(s.flags.settings(), status.Settings) {
			if s.from[d.flag] != fromDefault {
				s.log.Warn("ignoring a flag that differs from the cluster's setting", "flag", "--"+d.flag,
					"here", d.here, "cluster", d.cluster)
			}
		}
		return
	}
}
