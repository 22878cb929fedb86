package main

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

func declareAgainstFlag(o *options) {
	flag.StringVar(&o.against, "against", "", "comma-separated other drystone binaries, which take "+
		"turns with ours; workers and the rows in process use BINARY.node, a build of bench/node, "+
		"and the outbox uses BINARY.river, a build of bench/river")
}

// against returns the plan extended to compare drystone with other drystone binaries. For each
// binary, it adds a copy of each of drystone's experiments, and a row for each figure that the plan
// reports for drystone. The added names end with @ and the binary's file name. A binary that lacks
// job groups gets no rows about job groups.
func (p plan) against(binaries []string) (plan, error) {
	var suffixes []string
	for _, binary := range binaries {
		suffix := "@" + strings.ReplaceAll(filepath.Base(binary), " ", "-")
		if !isProgram(binary) && !isProgram(binary+".node") {
			return p, fmt.Errorf("-against: %s is not a program", binary)
		} else if slices.Contains(suffixes, suffix) {
			return p, fmt.Errorf("-against: two binaries have the name %s; rename one", suffix[1:])
		}
		suffixes = append(suffixes, suffix)
	}
	p = p.withBuilds(binaries, suffixes)
	for i, binary := range binaries {
		needsGroups := func(r row) bool {
			return r.ours.system() == groupsSystem && strings.HasSuffix(r.name, suffixes[i])
		}
		if slices.ContainsFunc(p.rows, needsGroups) && !hasGroups(binary) {
			p.rows = slices.DeleteFunc(p.rows, needsGroups)
		}
	}
	return p, nil
}

// withSavedBuilds returns the plan extended with the other builds that appear in rowNames, the row
// names of a saved run. The paths of those binaries are unknown, so the plan can evaluate the saved
// run, but cannot run it again.
func (p plan) withSavedBuilds(rowNames []string) plan {
	var suffixes []string
	for _, name := range rowNames {
		if at := strings.Index(name, "@"); at >= 0 && !slices.Contains(suffixes, name[at:]) {
			suffixes = append(suffixes, name[at:])
		}
	}
	return p.withBuilds(make([]string, len(suffixes)), suffixes)
}

func (p plan) withBuilds(binaries, suffixes []string) plan {
	p.experiments = withBinaries(p.experiments, binaries, suffixes)
	p.contenders = withBinaries(p.contenders, binaries, suffixes)
	var extended []row
	for i, r := range p.rows {
		extended = append(extended, r)
		if !isDrystone(r.ours.system()) || slices.ContainsFunc(p.rows[:i], r.hasSameFigure) {
			continue
		}
		for _, suffix := range suffixes {
			other := newRow(r.name+suffix, r.title, r.metric,
				string(r.ours), r.ours.system()+suffix+" "+r.ours.workload())
			other.ofBuilds = true
			extended = append(extended, other)
		}
	}
	p.rows = extended
	return p
}

func withBinaries(experiments []experiment, binaries, suffixes []string) (all []experiment) {
	for _, e := range experiments {
		all = append(all, e)
		for i := 0; i < len(binaries) && isDrystone(e.name); i++ {
			run := func(ctx context.Context, t *trial) error {
				o := *t.options
				o.drystone = binaries[i]
				o.nodeProgram = binaries[i] + ".node"
				o.river = binaries[i] + ".river"
				o.profileDir = ""
				t.options = &o
				return e.run(ctx, t)
			}
			all = append(all, experiment{e.name + suffixes[i], e.nodes, run, e.workloads})
		}
	}
	return all
}

func isProgram(path string) bool {
	_, err := exec.LookPath(path)
	return err == nil
}
