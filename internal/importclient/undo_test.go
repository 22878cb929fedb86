package importclient_test

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// repeatNumbered repeats a format with the numbers below count.
func repeatNumbered(count int, format string) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, format, i)
	}
	return text.String()
}

func TestImportWritesJobsBeforeTheirIDs(t *testing.T) {
	slow.Long(t)
	n, batches := newImportNode(t), 0
	n.after = func(*http.Request) error {
		if batches++; len(n.content("ids")) > 0 && len(n.content("job")) < 4200 {
			t.Errorf("batch %d has IDs whose jobs are missing", batches)
		}
		return nil
	}
	r := n.mustImport(`{"type":"stack","name":"ids1","items":["1"]}
{"type":"set","name":"ids2","members":["1"]}
{"type":"zset","name":"ids3","scores":{"1":1}}
{"type":"stream","name":"ids4","entries":[]}
`+repeatNumbered(2100, `{"type":"hash","name":"job%d","fields":{"a":"b"}}
{"type":"key","name":"job%[1]d","db":1,"value":"b"}
`), client.ImportOptions{})
	if r.Created != 4204 || batches != 3 {
		t.Errorf("%+v in %d batches", r, batches)
	}
}

// expiring returns the line of an object that has an hour left, and an absolute time.
func expiring(e exported, in time.Duration) string {
	e.TTL = hourMs
	return fmt.Sprintf(`{"expires_at":%q,`, time.Now().Add(in).Format(time.RFC3339)) + e.line()[1:]
}

func TestImportSkipsExpiredObjects(t *testing.T) {
	slow.Long(t)
	n := newImportNode(t)
	n.mustImport(`{"type":"key","name":"a","value":"new"}`, client.ImportOptions{})
	text := expiring(exported{Type: "key", Name: "a", Value: "old"}, -time.Hour) +
		expiring(longStack("b"), -time.Hour)
	for _, mode := range importModes {
		for _, dry := range []bool{true, false} {
			r := n.mustImport(text, client.ImportOptions{Mode: mode, DryRun: dry})
			if got := n.content(""); len(got) != 1 || got["a@0"].Value != "new" || r.Expired != 2 ||
				r.ImportCounts != (client.ImportCounts{}) || r.Differing > 0 {
				t.Errorf("%q: %+v leaves %d objects", mode, r, len(got))
			}
		}
	}
	n.mustImport(text, client.ImportOptions{Mode: client.ImportReplace, RelativeTimes: true})
	if got := n.content(""); got["a@0"].Value != "old" || got["b@0"].TTL != hourMs {
		t.Errorf("with relative times: %+v, and a TTL of %d", got["a@0"], got["b@0"].TTL)
	}
}

func TestImportResumesAfterObjectsExpire(t *testing.T) {
	n, e := newImportNode(t), longStack("b")
	text := func(in time.Duration) string {
		return expiring(exported{Type: "key", Name: "a", Value: "1"}, in) + e.line() +
			expiring(longStack("c"), in)
	}
	n.interrupt(text(150*time.Minute), client.ImportOptions{}, 1)
	r := n.mustImport(text(-time.Hour), client.ImportOptions{})
	if got := n.content(""); !r.Resumed || r.Created != 1 || r.Expired != 2 || len(got) != 2 ||
		got["a@0"].TTL != 3*hourMs {
		t.Errorf("%+v leaves %d objects, and %+v", r, len(got), got["a@0"])
	}
	n.wantItems("b", e.Items)
}

func TestImportKeepsTheTimeAndOrderOfDelayedItems(t *testing.T) {
	slow.Long(t)
	const count = 4200
	n, out := newImportNode(t), &strings.Builder{}
	at := time.Now().Add(time.Hour).UTC().Format(`"at":"2006-01-02T15:04:05.000Z"`)
	n.mustImport(`{"type":"stack","name":"s","items":["w"],"deliveries":[1],"delayed":[`+
		`{"value":"relative","delay_ms":9e6},`+
		repeatNumbered(count, `{"value":"%04d","delay_ms":1,`+at+`},`)+
		`{"value":"overdue","delay_ms":9e6,"at":"2001-01-01T00:00:00Z"}]}`, client.ImportOptions{})
	_, err := n.Push(t.Context(), "s", [][]byte{[]byte("new")}, client.PushOptions{})
	must(err)
	n.wantItems("s", []string{"new", "overdue", "w"})
	_, err = n.Export(t.Context(), out, client.ExportOptions{AbsoluteTimes: true})
	must(err)
	if got := strings.Count(out.String(), at); got != count ||
		!slices.IsSorted(strings.Split(out.String(), `{"value":`)[1:]) {
		t.Errorf("%d items have their time, or they are out of order", got)
	}
}

func TestImportReportsDifferencesAfterResuming(t *testing.T) {
	n, o := newImportNode(t), client.ImportOptions{Mode: client.ImportMerge}
	keys := repeatNumbered(12, `{"type":"key","name":"k%d","value":"new"}`+"\n")
	n.mustImport(keys, o)
	text := strings.Replace(keys, "new", "old", 11) + longStack("s").line()
	n.interrupt(text, o, 1)
	r := n.mustImport(text, o)
	if r.Differing != 11 || len(r.FirstDiffering) != 10 || r.FirstDiffering[0].Name != "k0" {
		t.Errorf("%+v", r)
	}
}
