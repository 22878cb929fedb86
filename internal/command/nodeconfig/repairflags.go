package nodeconfig

import (
	"time"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/node"
)

// repairFlags are the flags of serve that concern a damaged data directory.
type repairFlags struct {
	enabled       bool
	scrubInterval time.Duration
}

func (f *repairFlags) register(fs *pflag.FlagSet) {
	fs.BoolVar(&f.enabled, "self-repair", true, "if the data directory is damaged, ask the cluster "+
		"to replace it and copy the data again; with --self-repair=false the node exits instead")
	fs.DurationVar(&f.scrubInterval, "scrub-interval", 24*time.Hour, "")
	_ = fs.MarkHidden("scrub-interval") // only tests use it
}

func (f *repairFlags) tune(c *node.Config) {
	c.SelfRepair, c.ScrubInterval = f.enabled, max(f.scrubInterval, 0)
}
