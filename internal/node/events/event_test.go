package events

import (
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// Every event is a JSON object with the fields that doc.go lists.
func TestEventsAsJSON(t *testing.T) {
	m := messageOf(&raft.Message{From: 1, To: 2, Term: 3, Body: raft.AppendEntries{
		PrevLogIndex: 4, PrevLogTerm: 2, Entries: []raft.Entry{{Index: 5, Term: 3}}, LeaderCommit: 4,
	}})
	const message = "from to type term text refused fields"
	for _, c := range []struct {
		of     Body
		fields string
	}{
		{Sent{m}, message}, {Got{m}, message}, {Lost{m, `a "cut" link`}, message + " why"},
		{Decided{"§6.4", 3, "reads at 2 → granted", false}, "rule term text refused"},
		{Wrote{1.5, 2, 3, 4}, "ms entries from_index to_index"},
		{Snapshot{What: "saved"}, "what to index term"},
		{Request{Name: "a\n\x00"}, "id operation name outcome code index ms replayed"},
		{Request{Name: "\xff"}, "id operation name name_encoding outcome code index ms replayed"},
		{Request{Who: `"shop`}, "id operation name who outcome code index ms replayed"},
		{Fault{}, "id fault healed text"}, {Skipped{7}, "count"},
		{Absence{}, "up paused health reason"},
		{stateOf(&raft.Status{}, []Entry{}, 1), "up paused role term vote leader commit applied " +
			"durable first last snapshot members log peers votes timer answered health reason"},
	} {
		line := Event{1797975536150_027, 9, c.of}.Append(nil)
		var got map[string]any
		if err := json.Unmarshal(line, &got); err != nil {
			t.Errorf("%s: %v", line, err)
			continue
		}
		want := append(strings.Fields(c.fields), "at", "node", "kind")
		slices.Sort(want)
		if names := slices.Sorted(maps.Keys(got)); !slices.Equal(names, want) {
			t.Errorf("%s has %v, want %v", line, names, want)
		}
		if got["at"] != 1797975536150.027 || got["node"] != 9.0 || got["kind"] != c.of.kind() {
			t.Errorf("%s begins badly", line)
		}
	}
	if got := string(Event{Of: Sent{m}}.Append(nil)); !strings.HasSuffix(got, `"text":"AppendEntries `+
		`prev=4@2 [5@3] commit=4","refused":false,"fields":{"term":3,"leaderId":1,"prevLogIndex":4,`+
		`"prevLogTerm":2,"entries":["5@3"],"count":1,"leaderCommit":4}}`) {
		t.Error(got)
	}
}

// What a busy node has to write down.
func BenchmarkEvent(b *testing.B) {
	m := raft.Message{From: 1, To: 2, Term: 3, Body: raft.AppendReply{Success: true, MatchIndex: 7}}
	line := []byte(nil)
	for b.Loop() {
		line = Event{1797975536150_027, 1, Got{messageOf(&m)}}.Append(line[:0])
	}
}

// A file can be compressed, and is whole once it is closed.
func TestRecordingInAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.jsonl.gz")
	f, err := Create(path, "live", []uint64{1})
	if err != nil {
		t.Fatal(err)
	}
	f.Write(Event{Of: Skipped{7}}.Append(nil))
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	zip, err := gzip.NewReader(file)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(zip)
	lines := strings.Split(string(text), "\n")
	if err != nil || len(lines) != 3 || !strings.HasPrefix(lines[0], `{"format":"drystone events"`) ||
		lines[1] != `{"at":0.000,"node":0,"kind":"skipped","count":7}` {
		t.Errorf("the file has %q, %v", text, err)
	}
	if _, err := Create(filepath.Join(path, "x"), "live", nil); err == nil {
		t.Error("a file in a file")
	}
}
