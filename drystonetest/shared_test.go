package drystonetest

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// Operations may rely on all that a snapshot keeps, in histories and in simulated clusters.
func TestWhatIsSharedStaysShared(t *testing.T) {
	type state struct {
		Counts, Alias map[string]int
		Self          *state
		N             int
		At            struct{ time.Time }
	}
	app := drystone.New[state]("shared")
	drystone.Write(app, "add", func(s *state, ctx *drystone.Context, _ drystone.None) (string, error) {
		if s.Self == nil {
			s.Counts = map[string]int{}
			s.Alias, s.Self, s.At.Time = s.Counts, s, ctx.Now.In(time.FixedZone("ABC", 3600))
		}
		s.Alias["n"]++
		s.Self.N++
		return s.At.Format(time.RFC1123), nil
	})
	Check(t, app)
}
