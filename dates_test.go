package drystone_test

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// A date passes while no node runs, and log time stands still. The timer sees to it before the next
// write, and also if none comes.
func TestDatePassesInOutage(t *testing.T) {
	t.Parallel()
	type season struct{ Ends time.Time }
	const lasts = 3 * time.Second
	app := drystone.New[season]("season")
	open := drystone.Write(app, "open", func(s *season, ctx *drystone.Context, _ int) (int, error) {
		s.Ends = ctx.Now.Add(lasts)
		return 0, nil
	})
	isOver := func(s *season, _ *drystone.Context, _ int) (bool, error) { return s.Ends.IsZero(), nil }
	write := drystone.Write(app, "write", isOver)
	app.Timer(func(s *season, ctx *drystone.Context) time.Duration {
		if s.Ends.After(ctx.Now) {
			return time.Hour // of log time: only the calendar can wake it in this test
		}
		s.Ends = time.Time{}
		return 0
	})
	wait := drystone.ReadWhen(app, "wait", func(s *season, _ int) bool { return s.Ends.IsZero() },
		isOver)
	for _, first := range []*drystone.Operation[int, bool]{write, wait} {
		t.Run(first.Name(), func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
				return app.Start(o)
			})
			drystone.Tell(t.Context(), app, c.node(0), 1)
			if _, err := open.Call(t.Context(), c.node(0), 0); err != nil {
				t.Fatal(err)
			}
			c.stop(0)
			<-time.After(lasts + time.Second)
			c.start(0)
			if over, err := first.Call(t.Context(), c.node(0), 0); err != nil || !over {
				t.Errorf("the season is over: %v, %v", over, err)
			}
		})
	}
}
