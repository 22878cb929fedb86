package limits

import (
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var allLargestJobs = flag.Bool("largest.jobs", false,
	"run TestLargestJobs also with 4 GiB, with the highest max-value-bytes, and entries of 24 MiB")

// TestLargestJobs stores, in every way that there is, a job of the largest size that the node
// accepts. Its first consumer leaves, and the second one must get it, once.
func TestLargestJobs(t *testing.T) {
	type setup struct{ memoryMiB, maxValueMiB int } // 0: the default for that memory
	setups := []setup{{512, 0}}
	if *allLargestJobs {
		setups = append(setups, setup{4096, 0}, setup{512, 24}, setup{4096, 24})
	}
	for _, s := range setups {
		t.Run(fmt.Sprintf("%+v", s), func(t *testing.T) {
			j := startJobNode(t, s.memoryMiB, s.maxValueMiB)
			for _, way := range waysToStore {
				j.try(way)
			}
			if !strings.Contains(j.node.Get("/metrics"), `undelivered_items_total{outcome="dropped"} 0`) {
				t.Error("the node has dropped an item")
			}
		})
	}
}

// The names have the greatest length.
var (
	jobQueue = strings.Repeat("q", gateway.MaxNameBytes-len(keyspace.DeadSuffix))
	jobName  = jobQueue + keyspace.DeadSuffix
)

// wayToStore puts a job under jobName.
type wayToStore struct {
	name  string
	pop   string // the command that takes the job
	store func(j *jobNode, job string) error
}

var waysToStore = []wayToStore{
	{"HTTP push", "LPOP", func(j *jobNode, job string) error { return j.push(jobName, job) }},
	{"HTTP transaction", "RPOP", func(j *jobNode, job string) error {
		push := client.Fields{"do": "push", "stack": jobName, "value": job}
		txn := client.Txn{Then: []client.Fields{push}}
		_, err := j.http.Txn(j.t.Context(), txn, client.WriteOptions{})
		return err
	}},
	{"delayed push", "LPOP", func(j *jobNode, job string) error {
		_, err := j.http.PushDelayed(j.t.Context(), jobName, [][]byte{[]byte(job)},
			client.DelayOptions{Delay: time.Millisecond})
		return err
	}},
	{"dead letter", "LPOP", func(j *jobNode, job string) error {
		if err := j.push(jobQueue, job); err != nil {
			return err
		}
		_, err := j.http.NackWith(j.t.Context(), jobQueue, j.reserve(jobQueue, time.Hour).Lease,
			client.NackOptions{Dead: true, Error: strings.Repeat("e", client.MaxErrorBytes)})
		return err
	}},
	{"LPUSH", "BRPOP", func(j *jobNode, job string) error { return j.write("LPUSH", jobName, job) }},
	{"LPUSH in MULTI", "LPOP", func(j *jobNode, job string) error {
		return errorOf(j.last(inMulti(1, "LPUSH", jobName, job)...))
	}},
	{"SADD", "SPOP", func(j *jobNode, job string) error { return j.write("SADD", jobName, job) }},
	{"ZADD", "ZPOPMIN", func(j *jobNode, job string) error {
		return j.write("ZADD", jobName, "1", job)
	}},
	{"script", "LPOP", func(j *jobNode, job string) error {
		return j.write("EVAL", "return redis.call('lpush', KEYS[1], ('j'):rep(ARGV[1]))", "1", jobName,
			fmt.Sprint(len(job)))
	}},
	{"import", "LPOP", func(j *jobNode, job string) error {
		line := fmt.Sprintf(`{"type":"stack","name":"%s","items":["%s"]}`+"\n", jobName, job)
		_, err := j.http.Import(j.t.Context(), strings.NewReader(line), client.ImportOptions{})
		return err
	}},
	{"XADD", "XREADGROUP", func(j *jobNode, job string) error {
		command := []string{"XADD", jobName, "*"}
		for ; len(job) > j.maxValue; job = job[j.maxValue:] {
			command = append(command, "f", job[:j.maxValue])
		}
		return j.write(append(command, "f", job)...)
	}},
}

// jobNode is a cluster of one node, with a client of each protocol.
type jobNode struct {
	t        *testing.T
	node     *proc.Node
	http     *client.Client
	resp     *respclient.Conn
	maxValue int
	returned int // how many items the node must have put back
}

func startJobNode(t *testing.T, memoryMiB, maxValueMiB int) *jobNode {
	var o proc.Options
	o.Nodes, o.RESP, o.Binary = 1, true, filepath.Join(t.TempDir(), "limited")
	o.Flags = append(o.Flags, "--resp-wait", "1m") // for a busy machine
	script := fmt.Sprintf("#!/bin/sh\nGOMEMLIMIT=%dMiB exec '%s' \"$@\"\n", memoryMiB, proc.Binary(t))
	j := &jobNode{t: t}
	j.must(os.WriteFile(o.Binary, []byte(script), 0o700))
	c := limited{proc.Start(t, o), t}
	j.node = c.Node(1)
	j.node.WaitStatus("the settings", func(s api.Status) bool {
		return s.ClusterVersion == api.ClusterVersion && s.Settings.MaxScriptSteps > 0
	})
	if maxValueMiB > 0 {
		body := fmt.Sprintf(`{"max_value_bytes":%d}`, maxValueMiB<<20)
		c.expect(j.node, rawRequest{"PUT", "/v1/settings", body, ""}, 200, "")
	}
	j.maxValue = int(e2e.NodeStatus(t, j.node).Settings.MaxValueBytes)
	var err error
	j.http, err = client.New(client.Options{Endpoints: c.URLs(), Timeout: time.Minute})
	j.must(err)
	j.resp = j.dial()
	t.Cleanup(func() { j.http.Close() })
	return j
}

func (j *jobNode) must(err error) {
	j.t.Helper()
	if err != nil {
		j.t.Fatalf("%.500v", err)
	}
}

func (j *jobNode) dial() *respclient.Conn {
	conn, err := respclient.Dial(j.node.RESP, 20*time.Minute)
	j.must(err)
	j.t.Cleanup(func() { conn.Close() })
	return conn
}

func (j *jobNode) last(commands ...[]string) respclient.Reply {
	reply, err := lastReply(j.resp, commands)
	j.must(err)
	return reply
}

func (j *jobNode) write(command ...string) error { return errorOf(j.last(command)) }

func errorOf(reply respclient.Reply) error {
	if reply.Kind == '-' {
		return errors.New(reply.Text)
	}
	return nil
}

func (j *jobNode) push(stack, job string) error {
	_, err := j.http.Push(j.t.Context(), stack, [][]byte{[]byte(job)}, client.PushOptions{})
	return err
}

func (j *jobNode) reserve(stack string, lease time.Duration) client.Reserved {
	o := client.ReserveOptions{Lease: lease, Wait: 30 * time.Second}
	r, err := j.http.Reserve(j.t.Context(), stack, o)
	j.must(err)
	return r
}

func (j *jobNode) await(what string, done func() bool) {
	j.node.WaitStatus(what, func(api.Status) bool { return done() })
}

// storeLargest stores the largest job of at most limit bytes that the node accepts, and returns it.
func (j *jobNode) storeLargest(way wayToStore, limit int) string {
	longest := strings.Repeat("j", limit)
	store := func(size int) error {
		j.must(j.write("FLUSHALL"))
		return way.store(j, longest[:size])
	}
	if store(limit) == nil {
		return longest
	}
	accepted, refused := 0, limit
	// Most limits are a name and a few bytes below the first guess.
	for size := limit - 2048; accepted+1 < refused; size = (accepted + refused) / 2 {
		if store(size) == nil {
			accepted = size
		} else {
			refused = size
		}
	}
	if accepted < min(j.maxValue, 8<<20) {
		j.t.Fatalf("%s of %d bytes: %.500v", way.name, refused, store(refused))
	}
	j.must(store(accepted))
	return longest[:accepted]
}

// abandon sends a command whose reply cannot be written, because the connection has been reset.
func (j *jobNode) abandon(command ...string) {
	conn := j.dial()
	_, err := conn.Do("PING")
	j.must(err)
	j.node.Pause()
	defer j.node.Resume()
	j.must(conn.Send(command))
	j.must(conn.Conn.(*net.TCPConn).SetLinger(0))
	j.must(conn.Close())
}

func (j *jobNode) try(way wayToStore) {
	if way.pop == "XREADGROUP" {
		j.tryStream(way)
		return
	}
	job := j.storeLargest(way, j.maxValue)
	pop := []string{way.pop, jobName}
	if way.pop == "BRPOP" {
		pop = append(pop, "0")
	}
	j.await("the job", func() bool { return j.last([]string{"EXISTS", jobName}).Text == "1" })
	if way.pop != "SPOP" && way.pop != "ZPOPMIN" { // a worker of HTTP leaves by losing its lease
		for range 2 {
			j.expectJob(way, "reserve", string(j.reserve(jobName, client.MinTTL).Value), job)
		}
		j.await("the lease's end", func() bool { return j.last([]string{"LLEN", jobName}).Text == "1" })
	}
	j.returned++
	line := fmt.Sprintf("undelivered_items_total{outcome=\"returned\"} %d\n", j.returned)
	if way.pop == "BRPOP" { // a blocking pop whose client has left is withdrawn, and takes nothing
		j.abandon("RPOP", jobName)
	} else {
		j.abandon(pop...)
	}
	j.await(line, func() bool { return strings.Contains(j.node.Get("/metrics"), line) })
	j.expectJob(way, way.pop, jobIn(j.last(pop)), job)
	if j.last([]string{"EXISTS", jobName}).Text != "0" {
		j.t.Errorf("%s: the job was put back twice", way.name)
	}
	j.t.Logf("%-16s %8d bytes: put back, and delivered by %s", way.name, len(job), way.pop)
}

// tryStream lets a consumer leave with its entry, which another one claims.
func (j *jobNode) tryStream(way wayToStore) {
	limit := j.maxValue
	if *allLargestJobs {
		limit = api.MaxRequestBytes // in several fields
	}
	job := j.storeLargest(way, limit)
	j.must(j.write("XGROUP", "CREATE", jobName, "g", "0"))
	read := []string{"XREADGROUP", "GROUP", "g", "first", "STREAMS", jobName, ">"}
	j.expectJob(way, way.pop, jobIn(j.last(read)), job)
	j.must(j.write("XGROUP", "CREATE", jobName, "left", "0"))
	j.abandon("XREADGROUP", "GROUP", "left", "first", "STREAMS", jobName, ">")
	claim := []string{"XAUTOCLAIM", jobName, "left", "second", "0", "0"}
	j.await("the pending entry", func() bool {
		return strings.HasPrefix(j.last([]string{"XPENDING", jobName, "left"}).String(), "[:1 ")
	})
	j.expectJob(way, "XAUTOCLAIM", jobIn(j.last(claim)), job)
	j.t.Logf("%-16s %8d bytes: delivered by %s, and claimed", way.name, len(job), way.pop)
}

// jobIn joins the parts of a job in a reply, or returns the reply's error.
func jobIn(r respclient.Reply) (job string) {
	if r.Kind == '-' || strings.HasPrefix(r.Text, "j") {
		return r.Text
	}
	for _, element := range r.Elements {
		job += jobIn(element)
	}
	return job
}

func (j *jobNode) expectJob(way wayToStore, command, got, want string) {
	if got != want {
		j.t.Errorf("%s of %d bytes: %s returns %d bytes: %.200s", way.name, len(want), command,
			len(got), got)
	}
}
