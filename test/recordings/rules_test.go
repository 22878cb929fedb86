package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestRulesNameTheirFunctions(t *testing.T) {
	for _, r := range rules {
		code, err := os.ReadFile(filepath.Join("../..", r.File))
		if !strings.Contains(string(code), "\nfunc (r *Raft) "+r.Function+"(") {
			t.Errorf("%s: %s has no function %s: %v", r.ID, r.File, r.Function, err)
		}
	}
}

// The faults alone lose nothing, and the recorder notices if the mutant is not compiled in.
func TestScriptsNeedTheirMutants(t *testing.T) {
	for _, r := range rules {
		if _, err := r.record(bug{}); err != nil {
			t.Errorf("%s: %v", r.ID, err)
		}
		_, err := r.record(bug{Mutant: r.mutant, Function: r.Function})
		for _, want := range []string{"loses no acknowledged value", "is written for"} {
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s without its mutant: got %v, want %q", r.ID, err, want)
			}
		}
	}
}
