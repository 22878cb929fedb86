package main

import (
	"path/filepath"
	"testing"
	"time"
)

// TestPythonRows runs the package's workers on real nodes. With profiles, the store runs in this
// binary.
func TestPythonRows(t *testing.T) {
	dir := t.TempDir()
	o := &options{
		systems: "drystone", python: "python3", pythonPackage: "../../clients/python/src",
		rounds: 1, duration: 20 * time.Millisecond, progress: t.Output(),
		dataDir: dir, profileDir: dir, resultsPath: filepath.Join(dir, "results.json"),
	}
	p, err := selectRows("python/celery")
	if err != nil {
		t.Fatal(err)
	}
	if err := run(t.Context(), o, p, t.Output()); err != nil {
		t.Fatal(err)
	}
	r, err := readResults(o.resultsPath)
	if err != nil {
		t.Fatal(err)
	}
	all := r.comparisons()
	if len(all) != 4 {
		t.Errorf("%d of 4 rows have results", len(all))
	}
	for _, c := range all {
		// A paused worker's poll gets the first job of a backlog, so a few requests are not counted.
		if c.value < 0.5 {
			t.Errorf("%s: drystone has %v%s", c.name, c.value, c.metric.unit)
		}
	}
}
