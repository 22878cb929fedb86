package importclient_test

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
)

var merge = client.ImportOptions{Mode: client.ImportMerge}

func (n *importNode) deleteStack(name string) {
	_, err := n.DeleteStack(n.t.Context(), name, client.WriteOptions{})
	must(err)
}

func TestSecondMergeIsRefused(t *testing.T) {
	n := newImportNode(t)
	text := repeatNumbered(12, `{"type":"set","name":"a%d","members":["m"]}`+"\n") +
		`{"type":"stack","name":"empty","kept":[{"name":"u","ttl_ms":9e6}]}
{"type":"stack","name":"s","kept":[{"name":"u","ttl_ms":9e6}]}
{"type":"stack","name":"s","items":["v"]}`
	n.mustImport(text, merge)
	for _, isDry := range []bool{true, false} {
		o := client.ImportOptions{Mode: client.ImportMerge, DryRun: isDry}
		_, err := n.Import(t.Context(), strings.NewReader(text), o)
		if !errors.Is(err, client.ErrAlreadyImported) || !strings.HasPrefix(err.Error(), "line 15:") {
			t.Error(err)
		}
	}
	n.wantItems("s", []string{"v"})
	n.deleteStack("s") // the other objects get no jobs, so they do not matter
	n.mustImport(text, merge)
	n.wantRefused(text, merge, "imported before")
	n.wantItems("s", []string{"v"})
}

func TestSecondMergeAfterAnInterruptedRunOfAnotherMode(t *testing.T) {
	n := newImportNode(t)
	text := longStack("a").line() + `{"type":"stack","name":"b","items":["v"]}`
	n.mustImport(text, merge)
	n.interrupt(text, client.ImportOptions{Mode: client.ImportSkipExisting}, 1)
	_, err := n.Import(t.Context(), strings.NewReader(text), merge)
	if !errors.Is(err, client.ErrAlreadyImported) || !strings.Contains(err.Error(), `"b"`) {
		t.Error(err)
	}
	n.wantItems("b", []string{"v"})
}

func TestSecondMergeResumesBesideAProducer(t *testing.T) {
	n, a := newImportNode(t), longStack("a")
	text := a.line() + `{"type":"stack","name":"s","items":["v"]}`
	n.mustImport(text, merge)
	n.deleteStack("a")
	n.deleteStack("s")
	n.interrupt(text, merge, 2) // after the restart and the first batch
	n.pushUnique("u", client.UniqueOptions{})
	n.mustImport(text, merge)
	n.wantItems("a", a.Items)
	n.wantItems("s", []string{"new", "v"})
}

// The node refuses the batch of a client that does not ask for earlier imports.
func TestSecondMergeIsRefusedByTheNode(t *testing.T) {
	n := newImportNode(t)
	const text = `{"type":"stack","name":"s","items":["v"]}`
	n.mustImport(text, merge)
	n.before = func(r *http.Request) *http.Response {
		if query := r.URL.Query(); query.Get("id") != "" && !query.Has("since") {
			r.URL.RawQuery += "&since=1000000"
		}
		return nil
	}
	n.wantRefused(text, merge, `add its jobs to the stack "s" a second time`)
	n.wantItems("s", []string{"v"})
}

func TestMergeAddsAPauseAndALimit(t *testing.T) {
	n := newImportNode(t)
	n.pushUnique("u", client.UniqueOptions{})
	const text = `{"type":"stack","name":"s","items":["v"],"paused":true,"limit":{"concurrency":2}}`
	want := []client.ImportObject{{Name: "s"}}
	for _, isDry := range []bool{true, false} {
		r := n.mustImport(text, client.ImportOptions{Mode: client.ImportMerge, DryRun: isDry})
		if !slices.Equal(r.Paused, want) || !slices.Equal(r.Limited, want) || len(r.Unpaused) > 0 {
			t.Errorf("%+v", r)
		}
		var export strings.Builder
		_, err := n.Export(t.Context(), &export, client.ExportOptions{})
		must(err)
		if strings.Contains(export.String(), `"paused":true,"limit":{"concurrency":2`) == isDry {
			t.Errorf("with DryRun %t, the merge leaves %s", isDry, &export)
		}
	}
}
