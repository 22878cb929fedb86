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
		"turns with ours; each row is also compared with them, unless it runs in process")
}

// usesBinary reports whether a system's nodes are processes of the drystone binary.
func usesBinary(system string) bool {
	return strings.HasPrefix(system, "drystone") && system != "drystone-log"
}

// against returns the plan with other drystone binaries as peers. Each experiment and row of
// drystone is followed by a copy for each binary, whose name ends with @ and the file's name.
func (p plan) against(binaries []string) (plan, error) {
	var suffixes []string
	for _, binary := range binaries {
		suffix := "@" + strings.ReplaceAll(filepath.Base(binary), " ", "-")
		if _, err := exec.LookPath(binary); err != nil {
			return p, fmt.Errorf("-against: %s is not a program", binary)
		} else if slices.Contains(suffixes, suffix) {
			return p, fmt.Errorf("-against: two binaries have the name %s; rename one", suffix[1:])
		}
		suffixes = append(suffixes, suffix)
	}
	extended := p
	extended.experiments, extended.rows = nil, nil
	for _, e := range p.experiments {
		extended.experiments = append(extended.experiments, e)
		for i := 0; i < len(binaries) && usesBinary(e.name); i++ {
			run := func(ctx context.Context, t *trial) error {
				o := *t.options
				o.drystone, o.profileDir, t.options = binaries[i], "", &o
				return e.run(ctx, t)
			}
			extended.experiments = append(extended.experiments,
				experiment{e.name + suffixes[i], e.nodes, run, e.workloads})
		}
	}
	for _, r := range p.rows {
		extended.rows = append(extended.rows, r)
		for i := 0; i < len(binaries) && usesBinary(r.ours.system()); i++ {
			extended.rows = append(extended.rows, newRow(r.name+suffixes[i], r.title, r.metric, noTarget,
				string(r.ours), strings.Replace(string(r.ours), " ", suffixes[i]+" ", 1)))
		}
	}
	return extended, nil
}
