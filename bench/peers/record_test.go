package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

func TestRecordAndReplay(t *testing.T) {
	dir := t.TempDir()
	o := &options{progress: t.Output(), dataDir: dir, profileDir: dir, self: os.Args[0]}
	r := recorder{countedLoad{backlog: 100, warmUp: 10, jobs: 100}, 1, dir}
	if err := r.record(t.Context(), o, "asynq", countedLoad.runAsynq); err != nil {
		t.Fatal(err)
	}
	replay, log := filepath.Join(dir, "replay"), filepath.Join(dir, "asynq-100.log")
	out, err := exec.Command("go", "build", "-o", replay, "../replay").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	out, err = exec.Command(replay, "-rounds", "2", "-against", replay, log).CombinedOutput()
	if err != nil || !regexp.MustCompile(`(?s) \d{4,} steps.*digest.*digest.*CPU`).Match(out) {
		t.Errorf("%v: %s", err, out)
	}
}
