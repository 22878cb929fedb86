package main

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// A headline is a row as the manual and the README show it: with a title for a reader who has not
// seen the benchmark, and with a ratio that is better above 1 for every metric.
type headline struct {
	row, title string
	peer       string // if empty, the peer is the fastest Raft library
}

// A summary is a page with tables of headlines, by the names of their blocks.
type summary struct {
	path       string
	tables     map[string][]headline
	hasCaption bool // the page has a block "run" for the command and the machine
}

var (
	manyJobs = headline{"jobs/river/64", "enqueue and run jobs, 64 producers", "River"}
	loneJob  = headline{"jobs/river/1", "enqueue and run one job at a time", "River"}
	// This is drystone's worst row against a peer.
	remoteRelay = headline{
		"transactions/remote", "one job at a time from SQL, relayed by another process", "River",
	}
	clientWrites = headline{"client/64", "write with the Go client, 64 callers", "etcd"}
)

var summaries = []summary{{
	path: readme,
	tables: map[string][]headline{
		"figures": {clientWrites, manyJobs, loneJob, remoteRelay},
	},
}, {
	path:       performancePage,
	hasCaption: true,
	tables: map[string][]headline{
		"jobs": {
			manyJobs,
			{"jobs/nats/64", "the same, against a replicated queue", "JetStream"},
			loneJob,
			{"enqueue:2KB", "enqueue jobs of 2 KB in bulk", "River"},
			{"drain/100/0ms:2KB", "drain jobs of 2 KB, 100 at once", "River"},
			{"transactions/16", "jobs from SQL, 16 producers", "River"},
			{"transactions/1", "one job at a time from SQL", "River"},
			remoteRelay,
			{"python/celery/4", "drain in Python, 4 processes", "Celery"},
			{"nodejs/drain/100/0ms", "drain in Node.js, 100 at once", "BullMQ"},
			{"nodejs/drain/1/0ms", "drain in Node.js, one at a time", "BullMQ"},
			{"bullmq/1", "BullMQ's own worker, on the Redis port", "Redis"},
		},
		"store": {
			clientWrites,
			{"get/64", "linearizable reads, 64 connections", "etcd"},
			// Use the low rate. At higher rates etcd is short of CPU, because all nodes share this
			// machine's cores, and the ratio would flatter drystone.
			{"zones/put/all/300", "median write latency in three zones", "etcd"},
			{failover, "pause of writes after the leader is killed", "etcd"},
			{"redis/set/50", "SET over the Redis port, 50 connections", "Redis"},
			{"redis/pset/50", "the same, in pipelines of 16", "Redis"},
			{"redis/get/256", "GET over the Redis port, 256 connections", "Redis"},
		},
		"library": {
			{"lone", "median latency of a lone caller", ""},
			{"log/256", "writes, 256 callers", ""},
			{"keyed/1024", "deduplicated writes, 1,024 callers", ""},
		},
	},
}}

// writeSummaries updates the summaries below root. It leaves a page unchanged if byName lacks one of
// its rows, so that no page has the figures of different runs.
func writeSummaries(root string, byName map[string]comparison) error {
	for _, s := range summaries {
		blocks, err := s.formatBlocks(byName)
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s stays unchanged: %v\n", s.path, err)
			continue
		}
		if err := replaceBlocks(filepath.Join(root, s.path), blocks); err != nil {
			return err
		}
	}
	return nil
}

func (s summary) formatBlocks(byName map[string]comparison) (map[string]string, error) {
	blocks := map[string]string{}
	var all []comparison
	for _, name := range slices.Sorted(maps.Keys(s.tables)) {
		t := table{{"", "drystone", "peer", "ratio (above 1 is better)"}}
		for _, h := range s.tables[name] {
			c, found := byName[h.row]
			if !found {
				return nil, fmt.Errorf("the runs lack the row %s", h.row)
			}
			t = append(t, h.cells(c))
			all = append(all, c)
		}
		blocks[name] = formatBlock(t.markdown())
	}
	if s.hasCaption {
		blocks["run"] = formatBlock(formatCaptions(all))
	}
	return blocks, nil
}

func (h headline) cells(c comparison) []string {
	speedup := c.ratio
	if c.metric.lowerIsBetter {
		speedup = speedup.inverse()
	}
	peer := cmp.Or(h.peer, c.peer())
	return []string{
		h.title, roughly(c.value) + c.metric.unit, peer + ": " + roughly(c.theirs) + c.metric.unit,
		speedup.String(),
	}
}
