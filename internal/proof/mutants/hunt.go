package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

// hunt finds out which tests notice mutants. It tries several mutants at a time.
type hunt struct {
	tree     *tree
	temp     string
	original string // the binary without a mutant
	limits   limits
	layers   bool
	jobs     int
	baseline *baseline
	told     *progress
}

// all tries mutants, and calls done with each as soon as it has been tried, one call at a time.
func (h *hunt) all(mutants []*mutant, done func(*mutant, *outcome) error) ([]outcome, error) {
	h.original = filepath.Join(h.temp, "original")
	if err := buildBinary(h.tree, h.temp, h.original, nil); err != nil {
		return nil, err
	}
	h.baseline = &baseline{checked: map[string]error{},
		bench: bench{root: h.tree.root, dir: h.temp, built: map[string]string{}}}
	outcomes := make([]outcome, len(mutants))
	var mu sync.Mutex
	var first error
	next := 0
	take := func() int {
		mu.Lock()
		defer mu.Unlock()
		if first != nil || next == len(mutants) {
			return -1
		}
		h.told.begins(mutants[next].id)
		next++
		return next - 1
	}
	end := func(i int, o outcome, err error) {
		mu.Lock()
		defer mu.Unlock()
		m := mutants[i]
		h.told.ends(m.id, o.killed())
		outcomes[i] = o
		if err == nil {
			err = done(m, &o)
		}
		if err != nil && first == nil {
			first = fmt.Errorf("%s: %w", m.id, err)
		}
	}
	var group sync.WaitGroup
	for range h.jobs {
		group.Go(func() {
			for i := take(); i >= 0; i = take() {
				o, err := h.try(mutants[i])
				end(i, o, err)
			}
		})
	}
	group.Wait()
	h.told.erase()
	return outcomes, first
}

// try tries one mutant.
func (h *hunt) try(m *mutant) (o outcome, err error) {
	dir, err := os.MkdirTemp(h.temp, m.id+"-")
	if err != nil {
		return o, err
	}
	defer os.RemoveAll(dir)
	if h.limits.runs > 0 {
		binary := filepath.Join(dir, "drystone")
		if err := buildBinary(h.tree, dir, binary, m); err != nil {
			return o, err
		}
		if err := saysWhatItIs(binary, m); err != nil {
			return o, err
		}
		if o, err = simulate(binary, m.flags, h.limits); err != nil {
			return o, err
		}
		if err := confirm(h.original, m.flags, &o); err != nil {
			return o, err
		}
	}
	if h.layers {
		o.tests, err = h.noticedBy(dir, m)
	}
	return o, err
}

// saysWhatItIs returns an error for a binary that was built without its overlay.
func saysWhatItIs(binary string, m *mutant) error {
	out, err := exec.Command(binary, "version").Output()
	if err != nil {
		return fmt.Errorf("query the binary's version: %w", err)
	}
	if !strings.Contains(string(out), fmt.Sprintf(versionSuffix, m.id)) {
		return fmt.Errorf("the binary reports the unexpected version %s", out)
	}
	return nil
}

// confirm runs the seeds that failed again with the unchanged binary. One that fails there too says
// nothing about the mutant, and is an error.
func confirm(original, flags string, o *outcome) error {
	for run, n := range o.seeds {
		if n == survived {
			continue
		}
		seed := firstSeed(run) + n - 1
		v, err := simulateFrom(original, flags, seed, 2, time.Minute, 1)
		if err != nil {
			return err
		}
		if v.seeds == 1 {
			return fmt.Errorf("seed %d fails without a mutant as well: %s", seed, v.property)
		}
	}
	return nil
}
