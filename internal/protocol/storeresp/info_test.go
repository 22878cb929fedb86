package storeresp_test

import (
	"strings"
	"testing"
)

func TestInfoForDashboards(t *testing.T) {
	t.Parallel()
	r := startCluster(t, 1, nil).connect(0)
	r.run("INFO server memory", "…uptime_in_days:0…used_memory_human:0B…")
	r.do("SET", "k", strings.Repeat("x", 768<<10))
	r.do("SET", "l", strings.Repeat("x", 768<<10))
	r.run("INFO memory", "…used_memory_human:1.50M…")
	r.do("DEL", "k")
	r.run("INFO memory", "…used_memory_human:768.…K…used_memory_peak_human:1.50M…_perc:50.00%…")
}
