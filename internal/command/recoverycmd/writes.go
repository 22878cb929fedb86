package recoverycmd

import (
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/host"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/node/backup"
)

// write is a request in a log entry, or a step of a pipeline, that may change a user's data.
type write struct {
	index uint64
	time  time.Time
	// number counts the earlier writes in the entry. It includes those that were not executed, so
	// it depends on the entry alone, and is the same in every source.
	number        int
	request, step int // positions of the request in the entry, and of the step in the request
	pipelined     bool

	who, operation string
	names          []string
}

// formatWriteID returns INDEX for the first write of an entry, and INDEX.N for the others.
func formatWriteID(index uint64, number int) string {
	if number == 0 {
		return fmt.Sprint(index)
	}
	return fmt.Sprintf("%d.%d", index, number)
}

// writesOf returns the writes of an entry, whether or not they were executed.
func writesOf(a *cli.App, service string, e *backup.Entry) (writes []write) {
	for i, r := range e.Requests() {
		var steps [][]byte
		if a.Pipelines != nil && r.Kind == api.MachineCommand && service == a.API.DataName() {
			steps = a.Pipelines.Steps(r.Command)
		}
		w := write{index: uint64(e.Index), time: e.Time, request: i, who: r.Identity.Scope}
		if w.pipelined = steps != nil; !w.pipelined {
			steps = [][]byte{r.Command}
		}
		for step, command := range steps {
			w.number = len(writes)
			w.step = step
			r.Command = command
			if w.operation, w.names = describeWrite(a, service, &r); w.operation != "" {
				writes = append(writes, w)
			}
		}
	}
	return writes
}

// writeLister lists the writes of a log that were executed. The log also has attempts that were not
// executed, and were retried later. These must not be listed: if the user gave such an attempt to
// --before, the restore would needlessly lose the writes between the attempt and its retry.
//
// A source does not always show what was executed. No source records at which step a pipeline
// stopped, and a data directory does not record which requests were refused. In these cases (see
// needsReplay) the lister replays the store's log to find out.
type writeLister struct {
	app      *cli.App
	source   *backup.Source
	warnings io.Writer

	state *statemachine.State // nil until it is needed
	// results holds the results of the executed requests of the last replayed entry, by their position
	// in that entry.
	results map[int]api.Result
	failed  bool
}

// executed returns the executed writes of an entry. Call it in log order.
func (l *writeLister) executed(e *backup.Entry) []write {
	writes := writesOf(l.app, l.source.Service, e)
	if !l.failed && (l.state != nil || slices.ContainsFunc(writes, l.needsReplay)) {
		// If the replay fails, warn and continue without it. An operator may need this list to find the
		// very entry that cannot be applied.
		if err := l.replay(e); err != nil {
			l.state, l.failed = nil, true
			fmt.Fprintf(l.warnings, "warning: from index %d on, writes that were not executed may be "+
				"listed too, because the log cannot be replayed: %v\n", e.Index, err)
		}
	}
	steps := map[int]int{} // number of executed steps, by request
	writes = slices.DeleteFunc(writes, func(w write) bool {
		if l.state == nil {
			return e.IsSkipped(w.request)
		}
		if _, known := steps[w.request]; !known {
			steps[w.request] = l.executedSteps(w)
		}
		return w.step >= steps[w.request]
	})
	if len(writes) > 0 {
		// List the first executed write as plain INDEX, and not as INDEX.N. Both select the same state,
		// because any earlier writes of the entry were not executed.
		writes[0].number = 0
	}
	return writes
}

func (l *writeLister) needsReplay(w write) bool {
	return w.pipelined || l.source.Kind == backup.SourceDataDir && l.app.Pipelines != nil &&
		l.source.Service == l.app.API.DataName()
}

// executedSteps returns how many steps of the request that contains w were executed in the replay.
// A request that is not a pipeline has one step.
func (l *writeLister) executedSteps(w write) int {
	switch result, executed := l.results[w.request]; {
	case !executed:
		return 0
	case !w.pipelined:
		return 1
	case result.Rope != nil:
		return l.app.Pipelines.Executed(result.Rope.Bytes())
	default:
		return l.app.Pipelines.Executed(result.Reply)
	}
}

// replay applies an entry to l.state, and sets l.results. On the first call, and after a gap in the
// indexes, it first rebuilds l.state from the source up to that entry.
func (l *writeLister) replay(e *backup.Entry) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = statemachine.Recovered(p)
		}
	}()
	if l.state == nil || l.state.Point().Index+1 != uint64(e.Index) {
		earlier, err := l.source.Select(backup.Before{Index: uint64(e.Index)})
		if err != nil {
			return err
		}
		l.results = map[int]api.Result{}
		l.state = newState(l.app, func(request int, r api.Result) { l.results[request] = r })
		if err := host.ApplySource(earlier.Source, l.state); err != nil {
			return err
		}
	}
	clear(l.results)
	_, err = l.state.Apply(uint64(e.Index), uint64(e.Term), statemachine.EntryKind(e.Kind), e.Data)
	return err
}
