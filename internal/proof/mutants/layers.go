package main

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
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
				layer{"explorer", "internal/proof/explore",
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
	{"service", "internal/proof/sim", []string{"-test.run=^TestBlockingService$"}},
	{"scenarios", "internal/proof/sim", []string{"-test.run=^TestScenarios$"}}, own("internal/node"),
}

// bench builds and runs tests of the repository, with a mutant or without.
type bench struct {
	root, dir string
	overlay   string            // "": without a mutant
	built     map[string]string // test binaries by package
}

// noticedBy returns the tests of other layers that notice a mutant.
func (h *hunt) noticedBy(dir string, m *mutant) (tests []string, err error) {
	replace, changed, err := h.tree.overlay(dir, m)
	if err != nil {
		return nil, err
	}
	b := bench{h.tree.root, dir, replace, map[string]string{}}
	try := func(l layer) error {
		test, err := b.try(l)
		if err != nil || test == "" {
			return err
		}
		tests = append(tests, test)
		return h.baseline.check(l)
	}
	for _, l := range layers(changed) {
		if err := try(l); err != nil {
			return tests, err
		}
	}
	for i := 0; i < len(otherLayers) && len(tests) == 0; i++ {
		if err := try(otherLayers[i]); err != nil {
			return tests, err
		}
	}
	return tests, nil
}

// baseline checks that the tests which notice a mutant pass without it. It runs each layer once.
type baseline struct {
	mu      sync.Mutex
	bench   bench
	checked map[string]error
}

func (s *baseline) check(l layer) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err, known := s.checked[l.name]
	if known {
		return err
	}
	test, err := s.bench.try(l)
	if err == nil && test != "" {
		err = fmt.Errorf("it fails without a mutant as well: %s", test)
	}
	s.checked[l.name] = err
	return err
}

// try runs a layer and returns the test that fails, "" if none does.
func (b *bench) try(l layer) (string, error) {
	binary, err := b.build(l.dir)
	if err != nil {
		return "", err
	}
	c := exec.Command(binary, append([]string{"-test.timeout=5m"}, l.args...)...)
	c.Dir = filepath.Join(b.root, l.dir)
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
	if b.built[dir] == "" {
		binary := filepath.Join(b.dir, dir+".test")
		args := []string{"test", "-c", "-o", binary}
		if b.overlay != "" {
			args = append(args, "-overlay", b.overlay, "-tags", tag)
		}
		c := exec.Command("go", append(args, "./"+dir)...)
		c.Dir = b.root
		if out, err := c.CombinedOutput(); err != nil {
			return "", fmt.Errorf("build the tests of %s: %w\n%s", dir, err, out)
		}
		b.built[dir] = binary
	}
	return b.built[dir], nil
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
	return test
}

// joined returns a list of tests as it stands in the table.
func joined(tests []string) string {
	if len(tests) == 0 {
		return "—"
	}
	return strings.Join(tests, "; ")
}
