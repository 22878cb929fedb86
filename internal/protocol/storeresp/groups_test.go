package storeresp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func awaitEntry(group, consumer string) string {
	return "XREADGROUP GROUP " + group + " " + consumer + " COUNT 1 BLOCK 0 STREAMS s >"
}

func TestGroupsWakeOneConsumerEach(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	c := startCluster(t, 3, withoutTimeouts)
	r := c.connect(0)
	r.run("XGROUP CREATE s g 0 MKSTREAM; XGROUP CREATE s h 0", "+OK; +OK")
	b := c.block(1, awaitEntry("g", "a"), awaitEntry("g", "b"), awaitEntry("g", "c"),
		awaitEntry("h", "a"), "XREAD BLOCK 0 STREAMS s $")
	const entry = `[["s" [["1-0" ["f" "v"]]]]]`
	r.run(`EVAL "return redis.call('xadd', 's', 1, 'f', 'v')" 0`, `"1-0"`)
	for _, i := range []int{0, 3, 4} {
		b[i].expect("the first reader of its group", entry)
	}
	b[2].Close()
	c.connect(1).awaitBlocked(1)
	r.run("XGROUP SETID s g 0", "+OK")
	b[1].expect("a reader after SETID", entry)

	for command, want := range map[string]string{
		"XGROUP DESTROY s g": "-NOGROUP…", "DEL s": "-UNBLOCKED…", "SET s 1": "-UNBLOCKED…",
		"PEXPIRE s 1": "-UNBLOCKED…", "FLUSHALL": "-UNBLOCKED…", "RENAME s u": "-UNBLOCKED…",
		"RENAME t s": entry, "COPY t s REPLACE": entry,
	} {
		r.run("FLUSHALL; XGROUP CREATE s g 0 MKSTREAM; XADD t 1 f v; XGROUP CREATE t g 0", "…; …; …; +OK")
		blocked := c.block(1, awaitEntry("g", "a"))[0]
		r.run(command, "…")
		blocked.expect(command, want)
	}
}

func TestGroupsPollWithoutWriting(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r := c.connect(0)
	r.run("XADD s 1 f v; XADD s 2 f v; XGROUP CREATE s g 0", "…; …; +OK",
		"ONCE k "+awaitEntry("g", "a"), `…"1-0"…`, "ONCE k "+awaitEntry("g", "a"), `…"1-0"…`,
		"ONCE l XREADGROUP GROUP g a STREAMS s >", `…"2-0"…`,
		"ONCE m XREADGROUP GROUP g a BLOCK 1 STREAMS s >", "*nil")
	const rounds = 20
	before := statusOf(c.nodes[0]).Commit
	for range rounds {
		r.run("XREADGROUP GROUP g a STREAMS s >; XREADGROUP GROUP g a BLOCK 1 STREAMS s >", "*nil; *nil",
			"XREADGROUP GROUP g a STREAMS s 2; XAUTOCLAIM s g a 9999999 0", `[["s" []]]; ["0-0" [] []]`)
	}
	if entries := statusOf(c.nodes[0]).Commit - before; entries >= rounds {
		t.Errorf("%d rounds of polls have written %d entries", rounds, entries)
	}
	r.run("WATCH s; XACK s g 1; MULTI; XACK s g 2; EXEC", "+OK; :1; +OK; +QUEUED; [:1]")
}

func TestGroupsDrainAFullStore(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, withoutTimeouts)
	r := c.connect(0)
	r.do("EVAL", "for i = 1, 2500 do redis.call('xadd', 's', i, 'f', 'v') end", "0")
	c.http(`PUT /v1/settings {"max_data_bytes":10000}`, "", "200 …")
	r.run("XADD s * f v; XGROUP CREATE s g 0", "-OOM…; +OK")
	for worker := range 3 {
		r.run(fmt.Sprint("XREADGROUP GROUP g w", worker, " STREAMS s >"), `[["s" …`)
		ids := r.do(strings.Fields("XAUTOCLAIM s g heir 0 0 COUNT 9999 JUSTID")...).Elements[1].Texts()
		r.do(append([]string{"XACK", "s", "g"}, ids...)...)
		r.do(append([]string{"XDEL", "s"}, ids...)...)
	}
	r.run("XLEN s; XPENDING s g; XADD s 9999 f v", `:0; [:0 …; "9999-0"`)
}
