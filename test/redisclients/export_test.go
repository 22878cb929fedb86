package redisclients

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// exportedData has pending entries that were trimmed or deleted, before, among and after the rest.
const exportedData = "SET k\xff a\r\x00 PX 7300000; RPUSH list a b c; PEXPIRE list 7300000;" +
	"HSET hash f v; SADD set a \xfe; ZADD zset -inf a 0.1 b 1e300 c 7200000000000001 d;" +
	"XGROUP CREATE empty g $ MKSTREAM; XADD emptied MAXLEN 0 5-5 f v;" +
	"XADD gone 1-1 f v; XGROUP CREATE gone g 0; XREADGROUP GROUP g c STREAMS gone >;" +
	"XTRIM gone MAXLEN 0; XADD jobs 1-1 f v f w; XADD jobs 2-0 f v; XADD jobs 10-0 f v;" +
	"XGROUP CREATE jobs a 0; XREADGROUP GROUP a ann COUNT 2 STREAMS jobs >;" +
	"XGROUP CREATECONSUMER jobs a idle; XCLAIM jobs a bob 0 2-0 IDLE 7300000 RETRYCOUNT 5;" +
	"EVAL for\ti=11,1200\tdo\tredis.call('XADD','jobs',i,'n',i)end 0; XGROUP CREATE jobs \xff 0;" +
	"XREADGROUP GROUP \xff c STREAMS jobs >; XTRIM jobs MINID 2; XDEL jobs 10-0 1200-0;" +
	"PEXPIRE jobs 7300000"

// describeData returns what Redis commands show of a database, with times in hours.
func describeData(t *testing.T, r *redis.Client) (lines []string) {
	ctx := t.Context()
	for _, key := range slices.Sorted(slices.Values(must(r.Keys(ctx, "*").Result()))) {
		add := func(all ...any) { lines = append(lines, fmt.Sprintln(key, all)) }
		add(r.PTTL(ctx, key).Val().Round(time.Hour), r.Get(ctx, key).Val(), r.HGetAll(ctx, key).Val(),
			r.LRange(ctx, key, 0, -1).Val(), r.SMembersMap(ctx, key).Val(),
			r.ZRangeWithScores(ctx, key, 0, -1).Val(), r.Do(ctx, "XRANGE", key, "-", "+").Val())
		if r.Type(ctx, key).Val() != "stream" {
			continue
		}
		s := must(r.XInfoStream(ctx, key).Result())
		add(s.LastGeneratedID, s.EntriesAdded, s.MaxDeletedEntryID)
		for _, g := range must(r.XInfoGroups(ctx, key).Result()) {
			add(g)
			for _, c := range must(r.XInfoConsumers(ctx, key, g.Name).Result()) {
				add(c.Name, c.Pending)
			}
			all := &redis.XPendingExtArgs{Stream: key, Group: g.Name, Start: "-", End: "+", Count: 1e4}
			for _, p := range must(r.XPendingExt(ctx, all).Result()) {
				add(p.ID, p.Consumer, p.RetryCount, p.Idle.Round(time.Hour))
			}
		}
	}
	return append(lines, "end")
}

func runWithInput(t *testing.T, input, program string, args ...string) string {
	t.Helper()
	c, errs := exec.CommandContext(t.Context(), program, args...), &strings.Builder{}
	c.Stdin, c.Stderr = strings.NewReader(input), errs
	c.Env = append(os.Environ(), "XDG_CACHE_HOME="+t.TempDir())
	out, err := c.Output()
	if err != nil {
		t.Fatalf("%q: %v: %.300s %s", args, err, out, errs)
	}
	return string(out)
}

// TestExportRoundTrip builds the same data in Redis and drystone, and compares each copy with it.
func TestExportRoundTrip(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "redis-cli")
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
	run := func(input string, args ...string) string {
		return runWithInput(t, input, proc.Binary(t), append(args, "--endpoints", n.HTTP)...)
	}
	ours := redis.NewClient(&redis.Options{Addr: n.RESP, DB: 3})
	theirs := redis.NewClient(&redis.Options{Addr: startRedis(t), DB: 3})
	for _, r := range []*redis.Client{ours, theirs} {
		defer r.Close()
		for command := range strings.SplitSeq(exportedData, ";") {
			var args []any
			for word := range strings.SplitSeq(strings.TrimSpace(command), " ") {
				args = append(args, word)
			}
			if err := r.Do(t.Context(), args...).Err(); err != nil && err != redis.Nil {
				t.Fatalf("%q: %v", command, err)
			}
		}
	}
	want := describeData(t, theirs)
	compare := func(what string, r *redis.Client) {
		for i, got := range describeData(t, r) {
			if got != want[i] {
				t.Fatalf("%s: %.300q, want %.300q", what, got, want[i])
			}
		}
	}
	plain := run("", "export", "--name", "emptied", "--details=false")
	if strings.Contains(plain, "entries_added") {
		t.Errorf("an export without details has the counters of a stream: %s", plain)
	}
	lines := run("", "export", "--details")
	must(ours.FlushAll(t.Context()).Result())
	run(lines, "import")
	compare("import", ours)
	must(ours.XGroupDestroy(t.Context(), "jobs", "a").Result())
	run(linesWith(lines, `"stream"`), "import", "--merge")
	compare("merge", ours)

	backup := filepath.Join(t.TempDir(), "backup")
	run("", "backup", backup)
	host, port, _ := net.SplitHostPort(theirs.Options().Addr)
	for _, arg := range []string{"--absolute-times", backup} {
		must(theirs.FlushAll(t.Context()).Result())
		runWithInput(t, run("", "export", "--format=resp", arg), "redis-cli", "-h", host, "-p", port,
			"--pipe")
		compare(arg, theirs)
	}
	checkGroupRows(t, n, ours)
}

func linesWith(text, part string) string {
	lacks := func(line string) bool { return !strings.Contains(line, part) }
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), lacks), "")
}

// checkGroupRows lists the queues of exportedData, in pages of one.
func checkGroupRows(t *testing.T, n *proc.Node, r *redis.Client) {
	must(r.RPush(t.Context(), "first", "a").Result())
	must(r.XGroupCreate(t.Context(), "jobs", "", "$").Result())
	must(r.Do(t.Context(), "XADD", "empty", "1000000000000-0", "f", "v").Result())
	store := must(client.New(client.Options{Endpoints: []string{n.HTTP}}))
	defer store.Close()
	var rows []string
	for o := (client.ListOptions{Limit: 1}); len(rows) == 0 || o.After != "" && len(rows) < 20; {
		page := must(store.ListQueues(t.Context(), o))
		q := page.Queues[0]
		o.After, rows = page.Next, append(rows,
			fmt.Sprint(q.Name, "/", q.Group, " ", q.Waiting, q.Reserved, q.IsGroup && q.Oldest > 0))
	}
	if want := []string{
		"empty/g 1 0 true", "first/ 1 0 false", "gone/g 0 1 false", "jobs/ 0 0 false",
		"jobs/a 1189 2 false", "jobs/\xff 0 1193 false", "list/ 3 0 false",
	}; !slices.Equal(rows, want) {
		t.Errorf("the queues are %q, want %q", rows, want)
	}
}
