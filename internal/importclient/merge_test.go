package importclient_test

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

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

// The producer creates the stack after the run's check, and before its first batch.
func TestSecondMergeBeginsBesideAProducer(t *testing.T) {
	n := newImportNode(t)
	const text = `{"type":"stack","name":"s","items":["v"]}`
	n.mustImport(text, merge)
	n.deleteStack("s")
	n.before = func(r *http.Request) *http.Response {
		if r.URL.Path == "/v1/import" && r.URL.Query().Get("action") == "advance" {
			n.pushUnique("u", client.UniqueOptions{})
		}
		return nil
	}
	n.mustImport(text, merge)
	n.wantItems("s", []string{"new", "v"})
}

func TestFirstMergeAfterTheStackWasSkipped(t *testing.T) {
	n, a := newImportNode(t), longStack("s")
	n.pushUnique("u", client.UniqueOptions{})
	text := `{"type":"key","name":"k","value":"v"}` + "\n" + a.line()
	skip := client.ImportOptions{Mode: client.ImportSkipExisting}
	n.mustImport(text, skip)
	n.mustImport(text, skip)
	n.mustImport(text, merge)
	n.mustImport(text, skip)
	n.wantRefused(text, merge, "imported before")
	n.wantItems("s", append([]string{"new"}, a.Items...))

	const created = `{"type":"stack","name":"t","items":["v"]}`
	n.mustImport(created, skip)
	n.wantRefused(created, merge, "imported before")
}

func TestMergeKeepsItsOwnJobs(t *testing.T) {
	const done = `{"type":"stack","name":"s","kept":[{"name":"job%d","ttl_ms":9e6,"done":true}]}`
	const job = `{"type":"stack","name":"s","items":["v"],"unique":[{"name":"job0","keep":true}]}`
	n := newImportNode(t)
	for _, count := range []int{10, 5000} {
		r := n.mustImport(job+"\n"+repeatNumbered(count, done+"\n")+job, merge)
		if r.NamesTaken > 0 {
			t.Errorf("%d names: %+v", count, r)
		}
		n.wantItems("s", []string{"v", "v"})
		n.deleteStack("s")
	}
}

// The input's kept name arrives after another job with that name was pushed and acknowledged.
func TestMergeLeavesOutAJobThatEndsBetweenBatches(t *testing.T) {
	n := newImportNode(t)
	const kept = `{"type":"stack","name":"s","kept":[{"name":"job%d","ttl_ms":9e6}]}` + "\n"
	text := repeatNumbered(4200, kept) +
		`{"type":"stack","name":"s","items":["v"],"unique":[{"name":"job4199","keep":true}]}`
	n.interrupt(text, merge, 1)
	n.pushUnique("job4199", client.UniqueOptions{Keep: time.Hour})
	n.finishJob()
	if r := n.mustImport(text, merge); r.LeftOut != 1 {
		t.Errorf("%+v", r)
	}
}

// finishJob reserves and acknowledges the next job of the stack s, and returns its value.
func (n *importNode) finishJob() string {
	job, err := n.Reserve(n.t.Context(), "s", client.ReserveOptions{Lease: time.Hour})
	must(err)
	_, err = n.Ack(n.t.Context(), "s", job.Lease, client.WriteOptions{})
	must(err)
	return string(job.Value)
}

func TestMergeReportsAJobThatItAddsBesideATwin(t *testing.T) {
	n := newImportNode(t)
	n.pushUnique("job0", client.UniqueOptions{})
	_, err := n.Reserve(t.Context(), "s", client.ReserveOptions{Lease: time.Hour})
	must(err)
	n.pushUnique("job1", client.UniqueOptions{Keep: time.Hour})
	_, err = n.Pop(t.Context(), "s", client.PopOptions{})
	must(err)
	want := []client.ImportJob{{Stack: "s", Unique: "job0"}, {Stack: "s", Unique: "job1"}}
	for _, isDry := range []bool{true, false} {
		r := n.mustImport(uniqueJobLines(2), client.ImportOptions{Mode: merge.Mode, DryRun: isDry})
		if r.NamesTaken != 2 || r.LeftOut != 0 || !slices.Equal(r.FirstNamesTaken, want) {
			t.Errorf("%+v", r)
		}
	}
	n.wantItems("s", []string{"new", "v", "v"}) // an export lists the reserved job too
}

func TestMergeKeepsTheOrderOfAGroup(t *testing.T) {
	const job = `{"type":"stack","name":"s","items":["%s"],"unique":[{"name":"%[1]s","keep":true}],` +
		`"groups":[{"name":"a","concurrency":1}]}` + "\n"
	text := longStack("other").line()
	for _, name := range []string{"open", "credit", "debit"} {
		text += fmt.Sprintf(job, name)
	}
	ordered := client.UniqueOptions{Keep: time.Hour, Group: "a", GroupConcurrency: 1}
	delayed, elsewhere := ordered, ordered
	delayed.Delay = time.Hour
	elsewhere.Group = "b"
	for name, credit := range map[string]client.UniqueOptions{
		"parked": ordered, "delayed": delayed, "in another group": elsewhere,
	} {
		t.Run(name, func(t *testing.T) {
			n := newImportNode(t)
			n.pushUnique("open", ordered)
			n.pushUnique("credit", credit)
			n.wantRefused(text, merge, "later jobs ahead of it")
			if name != "parked" {
				return
			}
			n.finishJob() // the credit now has its turn
			if r := n.mustImport(text, merge); r.LeftOut != 2 {
				t.Errorf("%+v", r)
			}
			if got := n.finishJob() + " " + n.finishJob(); got != "new debit" {
				t.Errorf("the jobs run as %q", got)
			}
		})
	}
}
