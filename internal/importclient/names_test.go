package importclient_test

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// uniqueJobLines returns count jobs of the stack s, with the names job0, job1 and so on.
func uniqueJobLines(count int) string {
	return repeatNumbered(count,
		`{"type":"stack","name":"s","items":["v"],"unique":[{"name":"job%d"}]}`+"\n")
}

func (n *importNode) pushUnique(name string, o client.UniqueOptions) {
	_, err := n.PushUnique(n.t.Context(), "s", name, []byte("new"), o)
	must(err)
}

// countNameReads counts lookups and exports, and refuses those with the path refused.
func (n *importNode) countNameReads(refused string) *atomic.Int64 {
	reads := new(atomic.Int64)
	n.before = func(r *http.Request) *http.Response {
		if strings.HasSuffix(r.URL.Path, "/job") || r.URL.Path == "/v1/export" {
			reads.Add(1)
		}
		if r.URL.Path != refused {
			return nil
		}
		const problem = `{"code":"forbidden","status":403,"outcome":"not_applied"}`
		return &http.Response{
			StatusCode: 403, Header: http.Header{"Content-Type": {"application/problem+json"}},
			Body: io.NopCloser(strings.NewReader(problem)), ContentLength: -1, Request: r,
		}
	}
	return reads
}

func TestImportNamesTaken(t *testing.T) {
	slow.Long(t)
	const jobs = `{"type":"stack","name":"s","items":["v","v","v","v","v","v"],` +
		`"failures":[null,{"error":"e"},null,null,null,null],` +
		`"unique":[null,{"name":"waiting"},{"name":"reserved"},{"name":"kept"},` +
		`{"name":"dead","keep":true},{"name":"dead kept"}],` +
		`"delayed":[{"value":"v","delay_ms":9e6,"unique":{"name":"delayed"}}],` +
		`"kept":[{"name":"kept","ttl_ms":9e6}]}
{"type":"stack","name":"s","db":1,"items":["v"],"unique":[{"name":"waiting"}]}
{"type":"stack","name":"s.dead","items":["v"],"unique":[{"name":"dead"}]}
{"type":"stack","name":"absent","items":["v"],"unique":[{"name":"waiting"}]}`
	var want []client.ImportJob
	for _, name := range []string{"waiting", "reserved", "kept", "delayed"} {
		want = append(want, client.ImportJob{Stack: "s", Unique: name})
	}
	added := []client.ImportJob{{Stack: "s", Unique: "dead"}, {Stack: "s", Unique: "dead kept"}}
	for name, others := range map[string]int{"lookups": 0, "both": 254, "export": 5000} {
		t.Run(name, func(t *testing.T) {
			n := newImportNode(t)
			n.pushUnique("reserved", client.UniqueOptions{Keep: time.Millisecond})
			_, err := n.Reserve(t.Context(), "s", client.ReserveOptions{Lease: time.Hour})
			must(err)
			n.pushUnique("waiting", client.UniqueOptions{})
			n.pushUnique("delayed", client.UniqueOptions{Delay: time.Hour})
			o := client.ImportOptions{Mode: client.ImportMerge}
			n.mustImport(`
{"type":"stack","name":"s","kept":[{"name":"kept","ttl_ms":9e6,"done":true}]}
{"type":"stack","name":"s","kept":[{"name":"dead kept","ttl_ms":9e6}]}
{"type":"stack","name":"s.dead","items":["v","v"],"unique":[{"name":"dead"},{"name":"dead kept"}]}
`, o)
			reads := n.countNameReads("")
			text := uniqueJobLines(others) + jobs
			n.isHeld = true
			n.wantRefused(text, o, `taken (4, the first is "waiting" in the stack "s")`)
			if got := reads.Swap(0); got > 600 { // a slow read may be hedged
				t.Errorf("%d reads", got)
			}
			n.isHeld = false
			for _, o.DryRun = range []bool{true, false} {
				r := n.mustImport(text, o)
				if r.LeftOut != 4 || !slices.Equal(r.FirstLeftOut, want) || reads.Load() > 0 ||
					r.NamesTaken != 6 || !slices.Equal(r.FirstNamesTaken, added) {
					t.Errorf("%+v after %d reads", r, reads.Load())
				}
			}
			size, err := n.Size(t.Context(), "s", client.ReadOptions{})
			if size != uint64(others)+4 { // waiting, the job without a name, dead and dead kept
				t.Errorf("%d jobs, %v", size, err)
			}
		})
	}
}

func TestImportNamesWithoutReads(t *testing.T) {
	n := newImportNode(t)
	n.isHeld = true
	reads := n.countNameReads("")

	n.mustImport(uniqueJobLines(1), merge) // the stack is new
	n.mustImport(uniqueJobLines(1), client.ImportOptions{Mode: client.ImportReplace})
	n.mustImport(uniqueJobLines(1), client.ImportOptions{Mode: client.ImportSkipExisting})
	n.mustImport(`{"type":"stack","name":"s","items":["v"]}`, merge)
	n.mustImport(`{"ttl_ms":1,"expires_at":"2001-01-01T00:00:00Z",`+uniqueJobLines(1)[1:], merge)
	if got := reads.Load(); got > 0 {
		t.Errorf("%d reads", got)
	}
}

func TestImportNamesAfterFailedRead(t *testing.T) {
	for _, path := range []string{"/v1/stacks/s/job", "/v1/export"} {
		t.Run(path, func(t *testing.T) {
			n := newImportNode(t)
			n.isHeld = true
			n.countNameReads(path)
			n.pushUnique("other", client.UniqueOptions{})
			text := strings.NewReader(uniqueJobLines(600))
			_, err := n.Import(t.Context(), text, client.ImportOptions{Mode: client.ImportMerge})
			if !errors.Is(err, client.ErrForbidden) {
				t.Error(err)
			}
			n.before = nil
			n.wantItems("s", []string{"new"})
		})
	}
}

func TestImportNamesAfterResuming(t *testing.T) {
	n := newImportNode(t)
	n.pushUnique("job0", client.UniqueOptions{})
	o := client.ImportOptions{Mode: client.ImportMerge}
	text := uniqueJobLines(4200) + uniqueJobLines(2)
	n.interrupt(text, o, 1)
	n.pushUnique("job4199", client.UniqueOptions{Keep: time.Hour})
	r := n.mustImport(text, o)
	want := []client.ImportJob{
		{Stack: "s", Unique: "job0"}, {Stack: "s", Unique: "job4199"}, {Stack: "s", Unique: "job0"},
	}
	size, err := n.Size(t.Context(), "s", client.ReadOptions{})
	if r.LeftOut != 3 || !slices.Equal(r.FirstLeftOut, want) || size != 4201 { // job1 twice
		t.Errorf("%+v leaves %d jobs, %v", r, size, err)
	}
}

func TestImportNamesIgnoresItsOwnKeptNames(t *testing.T) {
	n := newImportNode(t)
	n.isHeld = true
	const kept = `{"type":"stack","name":"s","kept":[{"name":"job%d","ttl_ms":9e6}]}` + "\n"
	text := repeatNumbered(4096, kept) + uniqueJobLines(300)
	o := client.ImportOptions{Mode: client.ImportMerge}
	n.interrupt(text, o, 1)
	n.mustImport(text, o)
	n.wantItems("s", slices.Repeat([]string{"v"}, 300))
}

func TestImportNamesBesideAnotherRun(t *testing.T) {
	n := newImportNode(t)
	n.isHeld = true
	n.pushUnique("other", client.UniqueOptions{})
	text := uniqueJobLines(4200)
	overtaken := false
	overtake := func(phase string, _, _ uint64) {
		if phase == "checking names" && !overtaken {
			overtaken = true
			n.interrupt(text, client.ImportOptions{Mode: client.ImportMerge}, 1)
		}
	}
	n.mustImport(text, client.ImportOptions{Mode: client.ImportMerge, Progress: overtake})
	n.wantItems("s", append([]string{"new"}, slices.Repeat([]string{"v"}, 4200)...))
}

func TestImportNamesOfSeveralStacks(t *testing.T) {
	n := newImportNode(t)
	second := strings.NewReplacer(`"name":"s"`, `"name":"t"`, "job", "task")
	text := uniqueJobLines(300) + second.Replace(uniqueJobLines(300))
	n.mustImport(text, client.ImportOptions{})
	o := client.ImportOptions{Mode: client.ImportMerge, Restart: true}
	if r := n.mustImport(text, o); r.LeftOut != 600 || len(r.FirstLeftOut) != 10 {
		t.Errorf("%+v", r)
	}
	n.isHeld = true
	n.wantRefused(text, o, "taken (600,")
}

// Each row begins with a stack of 256 names, which are looked up singly.
func TestImportNamesOfManyStacks(t *testing.T) {
	for name, c := range map[string]struct {
		stacks, jobs     int
		large, otherKB   int // how many of the first stacks hold other data, and how much
		refused          string
		exports, lookups int
	}{
		"small stacks":             {8, 32, 0, 0, "", 8, 0},
		"few names":                {2, 31, 0, 0, "", 0, 62},
		"large stacks":             {5, 32, 5, 400, "", 1, 160},
		"small stacks after large": {11, 32, 3, 400, "", 4, 256},
		"many names":               {1, 300, 1, 2600, "", 1, 0},
		"a failed read":            {10, 32, 0, 0, "/v1/export", 1, 320},
	} {
		t.Run(name, func(t *testing.T) {
			n := newImportNode(t)
			text, others := uniqueJobLines(256), ""
			for i := range c.stacks {
				stack := fmt.Sprintf(`"t%02d"`, i)
				text += strings.ReplaceAll(uniqueJobLines(c.jobs), `"s"`, stack)
				line := fmt.Sprintf(`{"type":"stack","name":%s,"items":["%0200000d"]}`+"\n", stack, 0)
				if i < c.large {
					others += strings.Repeat(line, c.otherKB/200)
				}
			}
			n.mustImport(text+others, client.ImportOptions{})
			n.countNameReads(c.refused)
			refuse := n.before
			var seen sync.Map // a slow read may be hedged
			var exports, lookups atomic.Int32
			n.before = func(r *http.Request) *http.Response {
				query := r.URL.Query()
				_, isSeen := seen.LoadOrStore(r.URL.Path+query.Get("unique")+query.Get("name"), true)
				switch {
				case isSeen:
				case r.URL.Path == "/v1/export":
					exports.Add(1)
				case strings.HasPrefix(r.URL.Path, "/v1/stacks/t"):
					lookups.Add(1)
				}
				return refuse(r)
			}
			n.isHeld = true
			n.wantRefused(text, client.ImportOptions{Mode: client.ImportMerge, Restart: true},
				fmt.Sprintf("taken (%d,", 256+c.stacks*c.jobs))
			if int(exports.Load()) != c.exports || int(lookups.Load()) != c.lookups {
				t.Errorf("%d exports and %d lookups", exports.Load(), lookups.Load())
			}
		})
	}
}
