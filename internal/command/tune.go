package command

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/node/memory"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// placed are the flags that a program gives by other means: which node it is, and where.
var placed = []string{"id", "cluster", "join", "dir", "peer", "http", "port", "advertise-peer",
	"advertise-http", "config", "log-format", "log-level"}

// Tune applies flags of serve, written as on the command line, to a server's configuration. It
// rejects the flags that give the node's ID, directory and addresses, which config already has.
func (a *App) Tune(config *server.Config, flags []string) error {
	c := &config.Node
	f, fs := serveFlags{app: a}, pflag.NewFlagSet(a.Name, pflag.ContinueOnError)
	f.register(fs)
	if err := fs.Parse(flags); err != nil {
		return Usagef("Options.Flags: %v", err)
	}
	if fs.NArg() > 0 {
		return Usagef("Options.Flags: %q is not a flag; write flags like --heartbeat=50ms", fs.Arg(0))
	}
	for _, name := range placed {
		if fs.Changed(name) {
			return Usagef("Options.Flags: --%s is not allowed here; use the corresponding field of "+
				"Options instead",
				name)
		}
	}
	if err := f.checkBounds(); err != nil {
		return err
	}
	engine, err := a.engines().Named(f.engine)
	if err != nil {
		return err
	}
	peer := listenAddress{"Options.Peer", c.PeerListen}
	if err := f.checkSecurity(peer, listenAddress{"Options.HTTP", config.HTTP}); err != nil {
		return err
	}
	if c.AdvertiseHTTP != "" {
		if c.AdvertiseHTTP, err = advertisedURL(c.AdvertiseHTTP); err != nil {
			return Usagef("Options.URL: %v", err)
		}
	}
	f.tune(config)
	c.Engine, c.Flags = engine, map[string]string{}
	fs.Visit(func(given *pflag.Flag) {
		c.Flags[given.Name] = strings.TrimSpace(given.Value.String())
		if warning := zeroWarning(given); warning != "" && c.Logger != nil {
			c.Logger.Warn("Options.Flags: " + warning)
		}
	})
	if c.Logger != nil {
		f.warnOfSettings(c)
	}
	return nil
}

// tune applies the flags that serve and Options.Flags have in common: all but the node's ID,
// directory and addresses.
func (f *serveFlags) tune(config *server.Config) {
	config.Backup = f.backup.options()
	config.QueueMetrics, config.Queues = f.queueMetrics, f.app.Queues
	c := &config.Node
	c.Heartbeat, c.Election, c.DiskTimeout = f.heartbeat, f.election, f.diskTimeout
	c.SnapshotCount, c.SnapshotBytes = f.snapshotEntries, int64(f.snapshotBytes)
	c.UnsafeNoFsync, c.HoldUpgrades = f.unsafeNoFsync, f.holdUpgrades
	f.repair.tune(c)
	c.Settings, c.Faults = f.settings(), f.enableFaults
	config.Tokens = f.tokensFile()
	f.tls.tune(config)
	f.tuneMemory(c, memory.Limit())
}
