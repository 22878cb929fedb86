package importclient_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// streamLine returns the stream s with the IDs 1-0, 1-1 and so on.
func streamLine(entries int) string {
	list := repeatNumbered(entries, `,{"id":"1-%d","fields":{"a":"b"}}`)
	return `{"type":"stream","name":"s","entries":[` + list[1:] + "]}\n"
}

func groupLine(name, lastID, pending string) string {
	return fmt.Sprintf(`{"type":"stream","name":"s","group":{"name":%q,"last_id":%q},"pending":[%s]}`,
		name, lastID, pending) + "\n"
}

// wantClaimable checks how many pending entries of a consumer have been idle for a year.
func (n *importNode) wantClaimable(consumer string, want int) {
	n.t.Helper()
	var text strings.Builder
	_, err := n.Export(n.t.Context(), &text, client.ExportOptions{})
	must(err)
	if got := strings.Count(text.String(), `"consumer":"`+consumer+`","idle_ms":3153`); got != want {
		n.t.Errorf("%s has %d such entries, want %d", consumer, got, want)
	}
}

func TestImportBelowAGroupBecomesPending(t *testing.T) {
	slow.Long(t)
	n, o := newImportNode(t), client.ImportOptions{Mode: client.ImportMerge}
	n.mustImport(`{"type":"stream","name":"s","entries":[{"id":"1-50","fields":{"a":"b"}}]}`+"\n"+
		groupLine("g", "1-4499", "")+groupLine("new", "1-6", "")+groupLine("slow", "0-0", ""), o)
	text := streamLine(5000) + groupLine("g", "1-9", `{"id":"1-3","consumer":"ann"}`) +
		groupLine("slow", "0-0", "") + groupLine("gone", "1-9", "")
	stream := client.ImportObject{Name: "s"}
	want := []client.ImportGroup{
		{Stream: stream, Group: "g", ImportEntries: client.ImportEntries{Pending: 4490, Finished: 9}},
		{Stream: stream, Group: "new", ImportEntries: client.ImportEntries{Hidden: 7}},
	}
	r := n.mustImport(text, client.ImportOptions{Mode: o.Mode, DryRun: true})
	if !slices.Equal(r.Groups, want) {
		t.Errorf("a dry run reports %+v", r.Groups)
	}
	r = n.mustImport(text, client.ImportOptions{Mode: client.ImportSkipExisting})
	if len(r.Groups) > 0 {
		t.Errorf("a skipped stream reports %+v", r.Groups)
	}
	n.wantClaimable("drystone-import", 0)
	n.interrupt(text, o, 1)
	if r := n.mustImport(text, o); !slices.Equal(r.Groups, want) {
		t.Errorf("a resumed import reports %+v", r.Groups)
	}
	n.wantClaimable("drystone-import", 4489)
	n.wantClaimable("ann", 1)
	for _, mode := range []client.ImportMode{client.ImportMerge, client.ImportReplace} {
		if r := n.mustImport(text, client.ImportOptions{Mode: mode}); len(r.Groups) > 0 {
			t.Errorf("another import with %s reports %+v", mode, r.Groups)
		}
	}
	n.wantClaimable("drystone-import", 0)
}

func TestImportBelowAGroupThatIsCreatedMeanwhile(t *testing.T) {
	slow.Long(t)
	for _, mode := range importModes {
		t.Run(string(mode), func(t *testing.T) {
			n, o := newImportNode(t), client.ImportOptions{Mode: mode}
			text := streamLine(4100) + groupLine("g", "0-0", "")
			n.interrupt(text, o, 1)
			n.mustImport(groupLine("g", "2-0", ""), client.ImportOptions{Mode: client.ImportMerge})
			if r := n.mustImport(text, o); len(r.Groups) != 1 || r.Groups[0].Pending != 4 {
				t.Errorf("the import reports %+v", r.Groups)
			}
			n.wantClaimable("drystone-import", 4)
		})
	}
}

func TestImportBelowManyGroups(t *testing.T) {
	slow.Long(t)
	n, o := newImportNode(t), client.ImportOptions{Mode: client.ImportMerge}
	n.mustImport(repeatNumbered(257, groupLine("g%d", "2-0", "")), o)
	r := n.mustImport(streamLine(260)+repeatNumbered(257, groupLine("g%d", "0-0", "")), o)
	want := client.ImportEntries{Pending: uint64(256-len(r.Groups)) * 260, Hidden: 260}
	if len(r.Groups) == 0 || r.OtherGroups != want {
		t.Errorf("%d groups are named, and the others have %+v", len(r.Groups), r.OtherGroups)
	}
}
