package main

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

func main() {
	var c command
	var only string
	flag.StringVar(&only, "only", "", "comma-separated IDs of the mutants to run (default all)")
	flag.IntVar(&c.limits.runs, "runs", 1,
		"simulator runs for each mutant, from different seeds; 0: only the other tests")
	flag.IntVar(&c.limits.seeds, "seeds", 1000, fmt.Sprintf("maximum number of seeds for each "+
		"mutant, over all runs; an expected survivor gets at most %d", maxSurvivorSeeds))
	flag.DurationVar(&c.limits.within, "cap", 30*time.Minute, "timeout for each mutant, over all runs")
	flag.IntVar(&c.limits.workers, "workers", 1, "parallel simulations for each mutant")
	flag.IntVar(&c.jobs, "jobs", runtime.NumCPU(), "number of mutants to run in parallel")
	flag.BoolVar(&c.layers, "layers", false, "run the other tests for each mutant, not only survivors")
	flag.BoolVar(&c.write, "write", false, "write the table in the mutants' README.md")
	flag.StringVar(&c.output, "o", "", "only build the binary of the mutant that -only names, at "+
		"this path")
	flag.StringVar(&c.record, "record", "", "only write the page's recordings into this directory")
	flag.Parse()
	if only != "" {
		c.only = strings.Split(only, ",")
	}
	if err := c.run(); err != nil {
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

type command struct {
	limits limits
	only   []string
	jobs   int
	layers bool
	write  bool
	output string
	record string
}

func (c *command) run() error {
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	all, err := load(filepath.Join(root, "test/mutants/testdata"))
	if err != nil {
		return err
	}
	code, err := readTree(root)
	if err != nil {
		return err
	}
	chosen, err := c.choose(all)
	if err != nil {
		return err
	}
	temp, err := os.MkdirTemp("", "drystone-mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(temp)
	if c.record != "" {
		return record(code, all, temp, c.record)
	}
	if c.output != "" {
		if len(c.only) != 1 {
			return fmt.Errorf("-o needs exactly one mutant, named by -only")
		}
		overlay, _, err := code.overlay(temp, chosen[0])
		if err != nil {
			return err
		}
		return buildBinary(code, overlay, c.output)
	}
	if c.write && c.limits.runs == 0 {
		return fmt.Errorf("-write needs at least one simulator run")
	}
	h := hunt{tree: code, temp: temp, limits: c.limits, layers: c.layers, jobs: max(c.jobs, 1),
		told: newProgress(os.Stderr, len(chosen))}
	began := time.Now()
	commit := describeCommit(root)
	if err := h.build(all); err != nil {
		return err
	}
	rows := map[string]string{}
	outcomes, err := h.all(chosen, func(m *mutant, o *outcome) error {
		rows[m.id] = row(m, o, c.limits.forMutant(m))
		fmt.Print(rows[m.id])
		if !c.write {
			return nil
		}
		return writeTable(root, all, rows, "")
	})
	if err != nil || c.limits.runs == 0 {
		return err
	}
	s := summarize(chosen, outcomes, c.limits)
	s.took, s.jobs = time.Since(began), h.jobs
	fmt.Print(s.text(), commit)
	if c.write && len(chosen) == len(all) {
		if err := writeTable(root, all, rows, s.text()+commit); err != nil {
			return err
		}
	}
	return s.verdict()
}

// choose returns the mutants that -only names, or all.
func (c *command) choose(all []mutant) (chosen []*mutant, err error) {
	for i := range all {
		if m := &all[i]; c.only == nil || slices.Contains(c.only, m.id) {
			chosen = append(chosen, m)
		}
	}
	for _, id := range c.only {
		if !slices.ContainsFunc(chosen, func(m *mutant) bool { return m.id == id }) {
			return nil, fmt.Errorf("there is no mutant %q", id)
		}
	}
	return chosen, nil
}
