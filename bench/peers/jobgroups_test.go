package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/bench/load"
)

func TestGroupsShareTheBacklogEvenly(t *testing.T) {
	for kind, groups := range map[load.JobKind]int{load.FewGroups: 10, load.ManyGroups: 1000} {
		const jobs = 3000
		sizes := map[string]int{}
		for _, job := range (load.Backlog{Jobs: jobs, Kind: kind}).NewJobs() {
			sizes[groupByName(job).Group]++
			if len(job.Value) != load.ValueBytes {
				t.Fatalf("a job of the kind %q has a value of %d bytes", kind, len(job.Value))
			}
		}
		for group, size := range sizes {
			if size != jobs/groups {
				t.Fatalf("%s: the group %q has %d jobs, want %d", kind, group, size, jobs/groups)
			}
		}
	}
}

func TestGroupsSkipABinaryThatLacksThem(t *testing.T) {
	var binaries []string
	for _, c := range []struct{ name, help string }{{"new", "--group"}, {"old", "--unique"}} {
		path := filepath.Join(t.TempDir(), c.name)
		if err := os.WriteFile(path, []byte("#!/bin/sh\necho "+c.help), 0o700); err != nil {
			t.Fatal(err)
		}
		binaries = append(binaries, path)
	}
	p, err := selectRows("enqueue,groups/drain/10")
	if err != nil {
		t.Fatal(err)
	}
	if p, err = p.against(binaries); err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, r := range p.rows {
		got = append(got, r.name)
	}
	want := []string{
		"enqueue", "enqueue@new", "enqueue@old", "groups/drain/10", "groups/drain/10@new",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the rows are %q, want %q", got, want)
	}
}
