package application

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/service/exact"
)

// Logs and snapshots hold these names and kinds of fields, so a rename would break existing data.
func TestStoredFieldNames(t *testing.T) {
	for stored, want := range map[*exact.Type]string{
		snapshotHeaderType: "At u, Begun ms[s, Common i, Compared {, Counted [u, Due i, Exact " +
			"b, Failed i, Hash u, Hasty b, Held b, Here [{, Known ms[s, Lacks " +
			"s, Members {, Node u, Op u, Operations ms[s, Panics {, " +
			"ReplayDiffersAt u, Results u, " +
			"Since i, Split b, Task i, Timed b, Timer b, Told [{, Told muu, " +
			"Told mu{, Version i, Writes i, replicated {, thing {",
		releaseType:     "Node u, Operations ms[s, Since i, Timer b, Version i",
		panicReportType: "Node u, Op u, Task i, Version i, thing {",
		hashReportType:  "At u, Hash u, Node u",
	} {
		if got := strings.Join(stored.Fields(), ", "); got != want {
			t.Errorf("got the fields\n%s\nwant\n%s", got, want)
		}
	}
}
