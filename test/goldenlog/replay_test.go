package goldenlog

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// entry is a line of a recording. Each begins at the state that the Setup entries have built.
type entry struct {
	Command string // as a client would type it
	Mode    string
	Encoded []byte
	Result  string

	Setup   bool   `json:",omitempty"`
	Read    bool   `json:",omitempty"`
	Trial   bool   `json:",omitempty"` // it has the small allowance of a first attempt
	AtQuota bool   `json:",omitempty"`
	LaterMs uint64 `json:",omitempty"` // so much time passes first

	ClockMayLag bool  `json:",omitempty"`
	ClockStepMs int64 `json:",omitempty"` // the wall clock moves by so much, and log time does not

	ScriptBytes uint64 `json:",omitempty"` // if not 0, the setting max_script_bytes
	ScriptSteps uint64 `json:",omitempty"` // if not 0, the setting max_script_steps
	ValueBytes  uint64 `json:",omitempty"` // if not 0, the setting max_value_bytes
}

// player applies entries at one cluster version.
type player struct {
	version, op uint64
	store       *store.Store
	setup       bytes.Buffer // a snapshot
}

func newPlayer(version uint64) *player { return &player{version: version, store: store.New()} }

const unixMs = 1_800_000_000_123

// apply returns an entry's Result.
func (p *player) apply(e *entry) string {
	ctx := &statemachine.Context{
		Index: p.op + 1, Op: p.op + 1, LogTime: 5000 + e.LaterMs,
		Now: uint64(unixMs+e.ClockStepMs) + e.LaterMs, ClockMayLag: e.ClockMayLag,
		Version: p.version, Trial: e.Trial,
		Settings: api.Settings{MaxValueBytes: 8192, MaxScriptSteps: 2_000_000, MaxScriptBytes: 32 << 20},
	}
	if e.ScriptBytes > 0 {
		ctx.Settings.MaxScriptBytes = e.ScriptBytes
	}
	if e.ScriptSteps > 0 {
		ctx.Settings.MaxScriptSteps = e.ScriptSteps
	}
	if e.ValueBytes > 0 {
		ctx.Settings.MaxValueBytes = e.ValueBytes
	}
	if e.Trial {
		ctx.Allowance = 4096
	}
	if e.AtQuota {
		ctx.Settings.MaxDataBytes = p.store.Bytes()
	}
	s, before := p.store, p.store.Hash()
	ctx.Op += s.Expire(ctx).ExtraOps
	run := s.Apply
	if e.Read {
		run = s.Query
	}
	outcome := run(ctx, e.Encoded)
	lastOp := ctx.Op + outcome.ExtraOps
	result := fmt.Sprintf("%s cost=%d steps=%d refused=%t ops=%d bytes=%d hash=%016x",
		formatReply(outcome.Reply), outcome.Cost, outcome.Steps,
		outcome.Refusal != statemachine.NotRefused, lastOp-p.op, s.Bytes(), s.Hash())
	if e.Setup {
		p.op = lastOp
		p.setup.Reset()
		must(s.Snapshot().WriteTo(&p.setup))
	} else if s.Hash() != before {
		must(0, s.Restore(bytes.NewReader(p.setup.Bytes())))
	}
	return result
}

func formatReply(reply []byte) string {
	const maxBytes = 300
	if len(reply) > maxBytes {
		return fmt.Sprintf("%+q and more, %.8x", reply[:maxBytes], sha256.Sum256(reply))
	}
	return fmt.Sprintf("%+q", reply)
}

func must[T any](v T, err error) T {
	if err != nil {
		log.Panic(err)
	}
	return v
}

func pathOf(version uint64, extension string) string {
	return fmt.Sprintf("testdata/version%d.%s", version, extension)
}

// released returns the versions that must have a recording. The recordings are a module of their
// own, which keeps them out of the download of this one. In the module cache, the test is skipped.
func released(t *testing.T) (versions []uint64) {
	if _, err := os.Stat("testdata"); err != nil {
		slow.Lacks(t, "the data of the releases, which only a clone has")
	}
	for v := uint64(api.ScriptsSince); v <= api.ReleasedVersion; v++ {
		versions = append(versions, v)
	}
	return versions
}

func readEntries(version uint64) (entries []*entry) {
	packed := must(os.ReadFile(pathOf(version, "jsonl.gz")))
	for lines := json.NewDecoder(must(gzip.NewReader(bytes.NewReader(packed)))); lines.More(); {
		var e entry
		must(0, lines.Decode(&e))
		entries = append(entries, &e)
	}
	return entries
}

// A quick run checks only the newest recording.
func TestReleasedEntriesKeepTheirEffect(t *testing.T) {
	slow.Long(t)
	versions := released(t)
	slices.Reverse(versions)
	for _, version := range versions[:slow.Rounds(1, len(versions))] {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			t.Parallel()
			entries := readEntries(version)
			t.Run("new commands", func(t *testing.T) { checkNewCommands(t, version, entries) })
			if version == 8 {
				slow.Nightly(t) // version 9 has the same commands and effects
			}
			replay(t, version, entries)
		})
	}
}

func replay(t *testing.T, version uint64, entries []*entry) {
	// Each write begins at the same state, so a quick run may leave some out.
	const sampleEvery = 11
	tried := slow.Rounds(1, sampleEvery)
	p, count, failures := newPlayer(version), 0, 0
	for _, e := range entries {
		count++
		if !e.Setup && !e.Read && count%sampleEvery >= tried {
			continue
		}
		if got := p.apply(e); got != e.Result {
			t.Errorf("version %d: %s (%s):\n got %s\nwant %s", version, e.Command, e.Mode, got, e.Result)
			failures++
			if failures == 5 {
				t.FailNow()
			}
		}
	}
	t.Logf("version %d: %d entries", version, count)
}

// checkNewCommands checks that a command that the recording never calls is unknown to the scripts
// of its version.
func checkNewCommands(t *testing.T, version uint64, entries []*entry) {
	p, recorded := newPlayer(version), map[string]bool{}
	for _, e := range entries {
		if e.Setup {
			p.apply(e)
		}
		name, rest, _ := strings.Cut(strings.ToLower(e.Command), " ")
		subcommand, _, _ := strings.Cut(rest, " ")
		recorded[name], recorded[name+"|"+subcommand] = true, true
	}
	for _, parent := range dispatch.Commands {
		for _, cmd := range append(slices.Clone(parent.Subcommands), parent) {
			call := evalOf(protectedCall, admin, bytes.Split([]byte(cmd.Name), []byte("|")))
			if !recorded[cmd.Name] && !strings.Contains(p.apply(&entry{Encoded: call}), "Unknown Redis") {
				t.Errorf("scripts of version %d can call %s: give it the next version", version, cmd.Name)
			}
		}
	}
}
