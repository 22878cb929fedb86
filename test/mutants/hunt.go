package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

// hunt finds out which tests notice mutants. It tries several mutants at a time.
type hunt struct {
	tree     *tree
	temp     string
	original string // the binary without a mutant
	combined string // the binary with all of them
	limits   limits
	layers   bool
	jobs     int
	bench    *bench
	told     *progress

	confirmed onceEach
}

// build builds the binaries. They have all mutants, so that the build cache serves any selection.
func (h *hunt) build(all []mutant) error {
	files, err := h.tree.withAll(all)
	if err != nil {
		return err
	}
	overlay, err := h.tree.writeOverlay(h.temp, files, "$"+selector)
	if err != nil {
		return err
	}
	h.bench = &bench{root: h.tree.root, dir: h.temp, overlay: overlay}
	h.original, h.combined = filepath.Join(h.temp, "original"), filepath.Join(h.temp, "combined")
	return errors.Join(buildBinary(h.tree, "", h.original), buildBinary(h.tree, overlay, h.combined))
}

// all tries mutants, and calls done with each as soon as it has been tried, one call at a time.
func (h *hunt) all(mutants []*mutant, done func(*mutant, *outcome) error) ([]outcome, error) {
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
	if h.limits.runs > 0 {
		if err := saysWhatItIs(h.combined, m); err != nil {
			return o, err
		}
		if o, err = simulate(h.combined, m, h.limits.forMutant(m)); err != nil {
			return o, err
		}
		if err := h.confirm(m, &o); err != nil {
			return o, err
		}
	}
	if h.layers || !o.killed() {
		o.tests, err = h.noticedBy(m)
	}
	return o, err
}

// saysWhatItIs returns an error for a binary that was built without its overlay.
func saysWhatItIs(binary string, m *mutant) error {
	out, err := selecting(m.id, exec.Command(binary, "version")).Output()
	if err != nil {
		return fmt.Errorf("query the binary's version: %w", err)
	}
	if !strings.Contains(string(out), versionSuffix+m.id) {
		return fmt.Errorf("the binary reports the unexpected version %s", out)
	}
	return nil
}

// confirm runs the seeds that failed again with the unchanged binary. One that fails there too says
// nothing about the mutant, and is an error.
func (h *hunt) confirm(m *mutant, o *outcome) error {
	for run, n := range o.seeds {
		if n == survived {
			continue
		}
		args := fmt.Sprint("sim --no-shrink --seed ", firstSeed(run)+n-1, " ", m.flags)
		if err := h.confirmed.do(args, func() error {
			return exec.Command(h.original, strings.Fields(args)...).Run()
		}); err != nil {
			return fmt.Errorf("`drystone %s` fails without a mutant as well: %w", args, err)
		}
	}
	return nil
}

// onceEach runs one function for each key, and remembers its error.
type onceEach struct{ functions sync.Map }

func (o *onceEach) do(key string, f func() error) error {
	once, _ := o.functions.LoadOrStore(key, sync.OnceValue(f))
	return once.(func() error)()
}
