package memory

import (
	"testing"
	"testing/fstest"
)

func TestLimit(t *testing.T) {
	const ram = "MemTotal:        8000 kB\nMemFree: 1 kB\n"
	for name, c := range map[string]struct {
		files map[string]string
		want  limits
	}{
		"no Linux": {nil, limits{unlimited, unlimited}},
		"RAM": {map[string]string{
			"proc/meminfo": ram, "proc/self/limits": "Max data size   unlimited  unlimited  bytes\n",
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/memory.max": "max\n",
		}, limits{8000 << 10, 8000 << 10}},
		"ulimit": {map[string]string{
			"proc/meminfo":     ram,
			"proc/self/limits": "Max file size 1 1 bytes\nMax data size   500  900  bytes\n",
		}, limits{500, 500}},
		"ulimit, less the stacks": {map[string]string{
			"proc/self/limits": "Max data size 4096000 4096000\n", "proc/self/status": "VmData: 2000 kB\n",
		}, limits{4096000, 2700 << 10}},
		"ulimit -v, less the reservations": {map[string]string{
			"proc/self/limits": "Max data size unlimited unlimited\nMax address space 4096000 4096000\n",
			"proc/self/status": "VmSize: 4000 kB\nVmData: 1000 kB\n",
		}, limits{4096000, 900 << 10}},
		"version 1 with other controllers": {map[string]string{
			"proc/self/cgroup": "2:cpu,memory:/a/b\n",
			"sys/fs/cgroup/cpu,memory/a/memory.limit_in_bytes": "300\n",
		}, limits{300, 300}},
		"a parent group": {map[string]string{
			"proc/meminfo": ram, "proc/self/cgroup": "0::/a/b\n",
			"sys/fs/cgroup/a/b/memory.max": "700\n", "sys/fs/cgroup/a/memory.max": "600\n",
		}, limits{600, 600}},
		"memory.high of a parent group": {map[string]string{
			"proc/self/cgroup": "0::/a/b\n", "sys/fs/cgroup/a/b/memory.max": "700\n",
			"sys/fs/cgroup/a/b/memory.high": "max\n", "sys/fs/cgroup/a/memory.high": "650\n",
		}, limits{650, 650}},
		"version 1, with the limit in a parent that is not mounted": {map[string]string{
			"proc/self/cgroup":                           "2:memory:/pod/container\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n",
			"sys/fs/cgroup/memory/memory.stat":           "rss 7\nhierarchical_memory_limit 450\n",
		}, limits{450, 450}},
		"a group below a container's own": {map[string]string{
			"proc/self/cgroup": "0::/docker/a/node\n",
			"proc/self/mountinfo": "9 8 0:3 /docker/a /sys/fs/cgroup ro shared:4 - cgroup2 cgroup rw\n" +
				"7 8 0:3 /docker/a/no /other ro - cgroup2 cgroup rw\n",
			"sys/fs/cgroup/node/memory.max": "350\n", "other/memory.max": "1\n",
		}, limits{350, 350}},
		"version 1 in another place": {map[string]string{
			"proc/self/cgroup":                  "2:memory:/a\n",
			"proc/self/mountinfo":               `9 8 0:3 / /my\040groups rw - cgroup none rw,memory` + "\n",
			"my groups/a/memory.limit_in_bytes": "250\n",
		}, limits{250, 250}},
		"a container with version 1": {map[string]string{
			"proc/meminfo": ram, "proc/self/cgroup": "3:cpu:/x\n2:memory:/not/mounted\n",
			"sys/fs/cgroup/memory/memory.limit_in_bytes": "400\n",
		}, limits{400, 400}},
	} {
		root := fstest.MapFS{}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := limitsIn(root, 1000<<10); got != c.want {
			t.Errorf("%s: the limit is %d, not %d", name, got, c.want)
		}
	}
}

func TestSoftLimit(t *testing.T) {
	for live, want := range map[int64]int64{0: 500, 300: 500, 500: 750, 990: 800} {
		if got := softLimit(1000, live, 800); got != want {
			t.Errorf("with %d of 1000 live, the soft limit is %d, not %d", live, got, want)
		}
	}
	if got := softLimit(1000, 500, 900); got != 625 {
		t.Errorf("with a fragmented heap, the soft limit is %d, not 625", got)
	}
}

func TestLimitPoll(t *testing.T) {
	for name, c := range map[string]struct {
		heap, growth int64
		readings     int
	}{
		"idle":           {50 << 20, 100 << 10, 2},
		"growing":        {50 << 20, 2 << 20, 10},
		"collected":      {50 << 20, -1, 10},
		"near the limit": {500 << 20, 0, 10},
	} {
		var poll limitPoll
		readings := 0
		for second := range int64(10) {
			if poll.isDue(c.heap+second*c.growth, 1<<30) {
				readings++
			}
		}
		if readings != c.readings {
			t.Errorf("%s: %d readings in ten seconds, want %d", name, readings, c.readings)
		}
	}
}
