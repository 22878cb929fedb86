package main

import (
	"context"
	"maps"
	"testing"

	"github.com/drystone-store/drystone/bench/load"
)

func TestAgainstRunsEachBinary(t *testing.T) {
	ran := map[string]string{}
	measure := func(_ context.Context, t *trial) error {
		ran[t.name] = t.drystone + " " + t.nodeProgram
		return t.keep("load", load.Sample{PerSecond: 1})
	}
	var p plan
	for _, name := range []string{"drystone", "etcd"} {
		p.rows = append(p.rows, newRow(name, name, throughput, name+" load", ""))
		p.experiments = append(p.experiments, experiment{name, 1, measure, []string{"load"}})
	}
	o := &options{
		rounds: 2, progress: t.Output(), dataDir: t.TempDir(),
		drystone: "ours", nodeProgram: "node", against: "/bin/sh",
	}
	want := map[string]string{
		"drystone": "ours node", "drystone@sh": "/bin/sh /bin/sh.node", "etcd": "ours node",
	}
	if err := run(t.Context(), o, p, t.Output()); err != nil || !maps.Equal(ran, want) {
		t.Errorf("ran %v, want %v; error: %v", ran, want, err)
	}
	for _, binaries := range [][]string{{"/bin/sh", "sh"}, {t.TempDir()}} {
		if _, err := p.against(binaries); err == nil {
			t.Errorf("%q are accepted", binaries)
		}
	}
}
