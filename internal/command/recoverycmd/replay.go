package recoverycmd

import (
	"log/slog"
	"os"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/members"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// replayGCPercent is the GC target during a replay. It is low, to save memory at the cost of time,
// because a replay often runs on the same machine as a node.
const replayGCPercent = 40

const backupDelay = "A write takes up to 5 s to reach a continuous backup."

// ViewSource replays the source at path in memory, up to the --before flag of c, and so builds the
// state that restore would produce. It returns a frozen view of that state for an export (see
// statemachine.Traits.View), and writes no file. The error is a *cli.Failure.
func ViewSource(g *cli.Globals, c *cobra.Command, path string) (view any, _ error) {
	r := &restoration{Globals: g, source: path, before: c.Flag("before").Value.String()}
	before, err := r.readBefore(c)
	if err != nil {
		return nil, err
	}
	state := newState(g.App, nil)
	p := cli.StartProgress(c, "reading")
	var selection *backup.Selection
	source, err := r.open(c, p)
	if err == nil {
		defer r.close(source)
		selection, err = r.replay(source, before, state)
	}
	p.Stop()
	if err != nil {
		f := r.explain(source, err)
		f.Status, f.Text = cli.ExitFailed, f.Text+"; nothing was written"
		return nil, f
	}
	c.PrintErr(r.warnings.String())
	if selection.LeftOut == 0 && r.before != "" {
		c.PrintErrf("warning: left out nothing: %s ends before %s, at %s.\nCheck the index, or the time "+
			"and its zone. %s\n", r.source, r.before, formatPosition(selection.Last), backupDelay)
	} else if selection.LeftOut == 0 && source.Torn != nil {
		c.PrintErrln(formatTornTail(source))
	}
	return state.View(), nil
}

// newState returns an empty state for a replay. See statemachine.Options for onExecuted.
func newState(a *cli.App, onExecuted func(int, api.Result)) *statemachine.State {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(replayGCPercent)
	}
	return statemachine.New(a.Machine(slog.New(slog.DiscardHandler)),
		statemachine.Options{Members: members.Nodes, OnExecuted: onExecuted})
}

func (r *restoration) replay(
	source *backup.Source, before cutoff, state *statemachine.State,
) (*backup.Selection, error) {
	if source.Service != "" && source.Service != r.App.API.DataName() {
		return nil, cli.Errorf("%s has the data of the service %s, not of the store", r.source,
			words.Quote(source.Service)).WithNext("Only that service can read its state. Use " +
			"`drystone restore`, and start the service with the result.")
	}
	selection, err := r.selectBefore(source, before)
	if err != nil {
		return nil, err
	}
	// A --before index beyond the source's end is probably mistyped. restore only warns of it, but
	// here it is an error: the output may be piped to `import`, which would write the data before the
	// user sees a warning.
	if before.Index > selection.Last.Index+1 {
		return nil, cli.Errorf("%s does not reach index %d: it ends at %s", r.source, before.Index,
			formatPosition(selection.Last)).WithNext("Check the index. %s", backupDelay)
	}
	return selection, host.ApplySource(selection.Source, state)
}
