package health

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/raft"
)

// A log tells an outage from its beginning to its end, each thing once, and a healthy start without
// a warning.
func TestOutageLog(t *testing.T) {
	type look struct {
		at uint64 // ms
		View
	}
	led := func(by raft.NodeID, term raft.Term, away ...uint64) View {
		return View{
			Raft: raft.Status{
				ID: 9, Leader: by, Hard: raft.HardState{CurrentTerm: term},
				Members: raft.Members{Voters: []raft.NodeID{1, 2, 3}},
			},
			Contact: func(id uint64) Contact { return Contact{Connected: !slices.Contains(away, id)} },
		}
	}
	lost := led(0, 0, 2, 3)
	const why = "no leader: this node reaches 1 of 3 voters, including itself, but a quorum needs " +
		"2; nodes 2 and 3 are not responding"
	for _, c := range []struct {
		name  string
		looks []look
		want  []string
	}{
		{"nodes that start ten seconds apart", []look{
			{0, lost}, {2_000, lost}, {10_000, lost},
			{11_000, led(2, 1, 3)}, {20_000, led(2, 1, 3)},
			{21_000, led(2, 1)}, {60_000, led(2, 1)},
		}, []string{`INFO msg="` + why + `"`, `INFO msg="node 2 is the leader" term=1`}},
		{"an election, and a quick restart", []look{
			{0, led(1, 1)}, {60_000, led(0, 1, 1)},
			{60_500, led(2, 2, 1)}, {61_000, led(2, 2)},
		}, []string{`INFO msg="node 1 is the leader" term=1`, `INFO msg="node 2 is the leader" term=2`}},
		{"one node away for long", []look{
			{0, led(1, 1)}, {60_000, led(1, 1, 3)}, {62_000, led(1, 1, 3)},
			{90_000, led(1, 1, 3)}, {100_000, led(1, 1)},
		}, []string{`INFO msg="node 1 is the leader" term=1`, `WARN msg="node 3 is not responding to this node"`,
			`INFO msg="node 3 is responding again" after=40s`}},
		{"a majority lost and back", []look{
			{0, led(2, 1)}, {60_000, lost}, {62_000, lost}, {80_000, lost},
			{90_000, led(3, 4, 2)}, {99_000, led(3, 4)},
		}, []string{`INFO msg="node 2 is the leader" term=1`,
			`WARN msg="` + why + `. Writes and linearizable reads are rejected until a leader is elected"`,
			`INFO msg="node 3 is the leader: quorum is restored, and writes are accepted again" term=4 after=30s`,
			`INFO msg="node 3 is responding again" after=30s`, `INFO msg="node 2 is responding again" after=39s`}},
		{"others that never start", []look{{0, lost}, {2_000, lost}, {31_000, lost}},
			[]string{`INFO msg="` + why + `"`, `WARN msg="` + why + `. Writes and linearizable reads ` +
				`are rejected until a leader is elected"`}},
	} {
		var told []string
		tell := func(level int, text string, details ...any) {
			line := map[int]string{Info: "INFO", Warn: "WARN"}[level] + fmt.Sprintf(" msg=%q", text)
			for i := 0; i < len(details); i += 2 {
				line += fmt.Sprintf(" %v=%v", details[i], details[i+1])
			}
			told = append(told, line)
		}
		log := OutageLog{ElectionMs: 300}
		for _, l := range c.looks {
			log.Observe(1000+l.at, &l.View, tell)
		}
		if got, want := strings.Join(told, "\n"), strings.Join(c.want, "\n"); got != want {
			t.Errorf("%s:\n%s\nwant\n%s", c.name, got, want)
		}
	}
}
