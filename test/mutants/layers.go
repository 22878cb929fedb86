package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
)

// layer is a part of the tests, other than the simulator's seeds.
type layer struct {
	name string
	dir  string   // of the package
	args []string // of its test binary
}

// own is the layer of all tests of a package.
func own(dir string) layer { return layer{dir, dir, []string{"-test.short"}} }

// layers returns those that are most likely to notice a mutant: tests of the algorithm, then the
// tests of the packages that it changes.
func layers(packages []string) []layer {
	var all []layer
	for _, dir := range packages {
		if dir == "raft" {
			all = append(all,
				layer{"scripts", "raft", []string{"-test.run=^TestScripts$"}},
				layer{"raft", "raft", []string{"-test.short", "-test.skip=^TestScripts$"}},
				layer{"explorer", "test/explore",
					[]string{"-test.short", "-test.run=^TestNothingIsBroken$"}})
			continue
		}
		all = append(all, own(dir))
	}
	return all
}

// otherLayers are tried if those do not notice the mutant.
var otherLayers = []layer{
	own("raft"), own("internal/core/api"), own("internal/core/statemachine"),
	own("internal/core/replica"),
	own("internal/store"), own("internal/core/members"), own("internal/storage/wal"),
	own("internal/storage/snapshot"), own("internal/storage"), own("internal/core/host"),
	own("internal/core/membership"), own("internal/core/health"),
	{"service", "internal/proof/sim", []string{"-test.run=^TestBlockingService$"}},
	{"scenarios", "internal/proof/sim", []string{"-test.run=^TestScenarios$"}}, own("internal/node"),
}

// bench builds the tests of the repository with all mutants, and runs them with one or none.
type bench struct {
	root, dir, overlay string
	built, checked     onceEach
}

// noticedBy returns the tests of other layers that notice a mutant.
func (h *hunt) noticedBy(m *mutant) (tests []string, err error) {
	files, err := h.tree.with(m)
	if err != nil {
		return nil, err
	}
	nearest := layers(packages(files))
	for i, l := range append(nearest, otherLayers...) {
		if i >= len(nearest) && len(tests) > 0 {
			break
		}
		test, err := h.bench.try(l, m.id)
		if err == nil && test != "" {
			tests, err = append(tests, test), h.bench.check(l)
		}
		if err != nil {
			return tests, err
		}
	}
	return tests, nil
}

// check returns an error unless a layer passes without a mutant.
func (b *bench) check(l layer) error {
	return b.checked.do(l.name, func() error {
		test, err := b.try(l, "")
		if err == nil && test != "" {
			err = fmt.Errorf("it fails without a mutant as well: %s", test)
		}
		return err
	})
}

// try runs a layer with a mutant, and returns the test that fails, "" if none does.
func (b *bench) try(l layer, id string) (string, error) {
	binary, err := b.build(l.dir)
	if err != nil {
		return "", err
	}
	c := exec.Command(binary, append([]string{"-test.timeout=5m", "-test.failfast"}, l.args...)...)
	c.Dir = filepath.Join(b.root, l.dir)
	c = selecting(id, c)
	c.Env = append(c.Env, "TEST_COMPLETE=1") // or -short would leave out the long tests
	out, err := c.CombinedOutput()
	var exit *exec.ExitError
	switch {
	case err == nil:
		return "", nil
	case !errors.As(err, &exit):
		return "", fmt.Errorf("run the tests of %s: %w", l.dir, err)
	}
	return strings.TrimSuffix(l.name+": "+failedTest(string(out)), ": "), nil
}

func (b *bench) build(dir string) (string, error) {
	binary := filepath.Join(b.dir, dir+".test")
	return binary, b.built.do(dir, func() error {
		c := exec.Command("go", "test", "-c", "-vet=off", "-o", binary, "-overlay", b.overlay, "./"+dir)
		c.Dir = b.root
		if out, err := c.CombinedOutput(); err != nil {
			return fmt.Errorf("build the tests of %s: %w\n%s", dir, err, out)
		}
		return nil
	})
}

var (
	failedLine  = regexp.MustCompile(`(?m)^ *--- FAIL: (\S+)`)
	runningLine = regexp.MustCompile(`(?m)^\s+(Test\w+(?:/\S+)?) \(`) // when time is up
	panicLine   = regexp.MustCompile(`(?m)^\S+\.(Test\w+)`)
)

// failedTest returns the name of the first test that failed, with its subtest if it has one. If
// another goroutine panicked or time ran out, it is the test that was running.
func failedTest(out string) (test string) {
	for _, line := range []*regexp.Regexp{failedLine, runningLine, panicLine} {
		for _, m := range line.FindAllStringSubmatch(out, -1) {
			if test != "" && !strings.HasPrefix(m[1], test+"/") {
				break
			}
			test = m[1]
		}
		if test != "" {
			break
		}
	}
	for _, said := range []string{"TestScripts/", "TestScenarios/", "TestNothingIsBroken"} {
		test = strings.TrimPrefix(test, said) // the layer's name says it already
	}
	if strings.Contains(out, "panic: test timed out") {
		test += " (timed out)" // on a busy machine, the mutant may not be the cause
	}
	return test
}

// joined returns a list of tests as it stands in the table.
func joined(tests []string) string {
	if len(tests) == 0 {
		return "—"
	}
	return strings.Join(tests, "; ")
}
