package upgrade

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// expectedV7 is the data that needs cluster version 7. Its strings are as in expectedRedis.
type expectedV7 struct {
	Names    []string // of the members, in the order of their IDs
	Objects  recordedObjects
	Streams  recordedStreams
	Txns     []recordedTxn
	Ages     map[string][2]uint64 // the log times before and after the push of a stack's oldest item
	Returned []struct {
		Stack, Value    string
		Unique          string // from release 0.9 on
		Job, Deliveries uint64
		Dead            []map[string]any
	}
	Imports []struct {
		File, Stream string
		Length       float64
		Groups       map[string][3]uint64 // the pending, finished and hidden entries
	}
}

// check compares a node with the expected state, and writes to it.
func (want *expectedV7) check(t *testing.T, n *proc.Node, restored bool) {
	if !restored {
		var members []recordedMember
		for i, name := range want.Names {
			members = append(members, recordedMember{uint64(i + 1), name, "voter"})
		}
		awaitMembers(t, n, members)
	}
	for _, txn := range want.Txns {
		txn.checkRetry(t, n)
	}
	want.Objects.check(t, n, "/v7/")
	want.Streams.check(t, n)
	want.checkDeadLetters(t, n)
	for stack, pushed := range want.Ages {
		wantAge(t, n, stack, pushed)
	}
	for i, r := range want.Returned {
		reply, _ := e2e.MustCall(t, http.MethodPost, e2e.Route(n, "stacks", r.Stack)+"/reserve",
			fmt.Sprint("returned-", i), "{}")
		var got struct {
			Value, Unique   string
			Job, Deliveries uint64
		}
		err := json.Unmarshal([]byte(reply), &got)
		if err != nil || got.Value != r.Value || got.Job != r.Job || got.Deliveries != r.Deliveries+1 ||
			got.Unique != r.Unique {
			t.Errorf("after the return of %+v, reserve gets %s", r, reply)
		}
	}
}

// checkDeadLetters compares the dead letters that were put back, except the fields that are lost.
func (want *expectedV7) checkDeadLetters(t *testing.T, n *proc.Node, lost ...string) {
	for _, r := range want.Returned {
		var got recordedQueue
		read(t, e2e.Route(n, "stacks", r.Stack)+"/dead", &got)
		if !slices.EqualFunc(r.Dead, got.Dead, func(recorded, letter map[string]any) bool {
			return hasFields(letter, recorded, lost)
		}) {
			t.Errorf("%q has the dead letters %v, and had %v", r.Stack, got.Dead, r.Dead)
		}
	}
}

// resumeImports finishes the imports that the quota has interrupted. Their files are in dir. Each
// must report the groups that it had reached before.
func (want *expectedV7) resumeImports(t *testing.T, n *proc.Node, dir string) {
	for _, i := range want.Imports {
		var got struct {
			Resumed bool
			Groups  []struct {
				Group                     string
				Pending, Finished, Hidden uint64
			}
		}
		out := importFile(t, n, filepath.Join(dir, i.File), "--merge", &got)
		groups := map[string][3]uint64{}
		for _, g := range got.Groups {
			groups[g.Group] = [3]uint64{g.Pending, g.Finished, g.Hidden}
		}
		if !got.Resumed || !maps.Equal(groups, i.Groups) {
			t.Errorf("the import of %s reports %s, want it resumed with %v", i.File, out, i.Groups)
		}
		wantRedis(t, n, i.Length, []any{"XLEN", i.Stream})
	}
}

// importFile runs an import with a flag, decodes its report, and returns the report's text.
func importFile(t *testing.T, n *proc.Node, path, flag string, report any) []byte {
	command := exec.CommandContext(t.Context(), proc.Binary(t), "import", path, flag, "--json",
		"--endpoints", n.HTTP, "--timeout", "1m")
	var warnings strings.Builder
	command.Stderr = &warnings
	out, err := command.Output()
	if err != nil || json.Unmarshal(out, report) != nil {
		t.Fatalf("the import of %s: %v: %s%s", path, err, out, &warnings)
	}
	return out
}
