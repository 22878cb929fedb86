package store_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

// uniquePart returns a part of the stack "q" with one job, whose value is its unique name. The job
// holds a name of several bytes while it is reserved.
func uniquePart(name string, continues bool) []byte {
	keeps := len(name) > 1
	member := codec.AppendBool(codec.AppendString([]byte{0, 0, 0x40}, name), keeps)
	return importPart(keyspace.Stack, continues, 0, string(member), name)
}

func TestMergeRulesNeedTheirVersion(t *testing.T) {
	for version, isSafe := range map[uint64]bool{16: false, 17: true} {
		s := newCurrentStore(t)
		s.ctx.Version = version
		b := importItem(1, 0, 0)
		b.Parts = uniquePart("a", false)
		s.wantPosition(b, 1)
		s.wantPosition(importer.Batch{ID: b.ID, Action: importer.Finish, From: 1}, 1)

		b.Since = s.ctx.Op
		r := s.write(importer.Write.Encode(nil, &b))
		if isRefused := r.Code == execution.AlreadyImported && r.Name == "q"; isRefused != isSafe {
			t.Errorf("version %d: a second merge gets %+v", version, r)
		}

		b.ID = importItem(2, 0, 0).ID
		b.Parts[5] = 2 // the mark of a paused stack
		b.SkipsDuplicates = true
		if !isSafe {
			if r := s.write(importer.Write.Encode(nil, &b)); r.Code != execution.BadRequest {
				t.Errorf("version %d: %+v", version, r)
			}
			b.SkipsDuplicates = false
		}
		s.wantPosition(b, 1)
		s.wantItems("q", map[bool]string{true: "a", false: "a a a"}[isSafe], 0)
		if strings.Contains(exported(s.moment()), `"paused":true`) != isSafe {
			t.Errorf("version %d: %s", version, exported(s.moment()))
		}
	}
}

// A merge adds exactly the jobs whose names were free before it, wherever its batches end, and
// however often the input has a name. Its report counts the others.
func TestMergeOfUniqueJobsAgainstModel(t *testing.T) {
	for seed := range uint64(50) {
		r, s := rand.New(rand.NewPCG(seed, 0)), newCurrentStore(t)
		s.ctx.Version = api.MergeDuplicatesSince
		var want []string
		for input := range 4 {
			before := slices.Clone(want)
			var position, duplicates uint64
			for range 1 + r.IntN(4) {
				b := importer.Batch{ID: importItem(input, 0, 0).ID, Mode: importer.Merge, From: position}
				b.SkipsDuplicates = true
				for range 1 + r.IntN(6) {
					name := fmt.Sprint(r.IntN(12))
					b.Parts = append(b.Parts, uniquePart(name, position > 0)...)
					position++
					if slices.Contains(before, name) {
						duplicates++
					} else {
						want = append(want, name)
					}
				}
				var report importer.Report
				err := codec.Decode(s.write(importer.Write.Encode(nil, &b)).Values[2], &report)
				if got := uint64(len(report.Duplicates)) + report.OtherDuplicates; got != duplicates {
					t.Fatalf("seed %d: %d duplicates, want %d (%v)", seed, got, duplicates, err)
				}
				s.Store = restored(t, s.Snapshot())
			}
			got := bytes.Join(s.read(native.Items{Stack: "q", Limit: 100}).Values, []byte(" "))
			if string(got) != strings.Join(want, " ") {
				t.Fatalf("seed %d: the jobs are %q, want %q", seed, got, want)
			}
		}
	}
}

// A client that does not expect jobs to be left out reports each duplicate as added.
func TestMergeLeavesOutNothingUnasked(t *testing.T) {
	s := newCurrentStore(t)
	b := importItem(1, 0, 0)
	b.Parts = uniquePart("a", false)
	s.wantPosition(b, 1)

	b.ID = importItem(2, 0, 0).ID
	if r := s.write(importer.Write.Encode(nil, &b)); r.Code != execution.DuplicateJob {
		t.Errorf("the first batch gets %+v", r)
	}
	b.Parts = uniquePart("b", false)
	s.wantPosition(b, 1)
	b.From = 1
	b.Parts = uniquePart("a", true)
	s.wantPosition(b, 2)
	s.wantItems("q", "a b a", 0)
}
