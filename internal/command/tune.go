package command

import (
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/node"
)

// placed are the flags that a program gives by other means: which node it is, and where.
var placed = []string{"id", "cluster", "join", "dir", "peer", "http", "port", "advertise-peer",
	"advertise-http", "config", "log-format", "log-level"}

// Tune sets a node as flags of serve say, written as on the command line. They are all but those of
// its place. http is the address that it serves at; "" for none.
func (a *App) Tune(c *node.Config, http string, flags []string) error {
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
	for field, address := range map[string]string{"Options.Peer": c.PeerListen, "Options.HTTP": http} {
		if address != "" && !f.insecureBind {
			if err := checkLoopback(field, address); err != nil {
				return err
			}
		}
	}
	if err := f.checkFaults(http); err != nil {
		return err
	}
	if c.AdvertiseHTTP != "" {
		if c.AdvertiseHTTP, err = advertisedURL(c.AdvertiseHTTP); err != nil {
			return Usagef("Options.URL: %v", err)
		}
	}
	f.tune(c)
	c.Engine, c.Flags = engine, map[string]string{}
	fs.Visit(func(given *pflag.Flag) {
		c.Flags[given.Name] = strings.TrimSpace(given.Value.String())
		if warning := zeroWarning(given); warning != "" && c.Logger != nil {
			c.Logger.Warn("Options.Flags: " + warning)
		}
	})
	return nil
}

// tune sets all but the place of a node.
func (f *serveFlags) tune(c *node.Config) {
	c.Heartbeat, c.Election, c.DiskTimeout = f.heartbeat, f.election, f.diskTimeout
	c.SnapshotCount, c.SnapshotBytes = f.snapshotEntries, int64(f.snapshotBytes)
	c.SegmentBytes, c.TrailingBytes = int64(f.segmentBytes), int64(f.trailingBytes)
	c.MaxInflight, c.UnsafeNoFsync = int64(f.maxInflightBytes), f.unsafeNoFsync
	c.Settings, c.Faults = f.settings(), f.enableFaults
}
