package faults

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/textproto"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	beanstalkdSeeds   = flag.Int("beanstalkd.seeds", 8, "sequences of TestBeanstalkd")
	beanstalkdMoments = flag.Int("beanstalkd.moments", 5, "quiet moments in each sequence")
)

// TestBeanstalkd gives seeded random sequences of operations to beanstalkd and to drystone. Both
// must deliver the same sets of jobs, equally often, and agree on which leases have expired.
//
// Operations run at even multiples of a unit of time, and all delays and leases are odd multiples.
// So nothing falls due while operations run, provided that they take less than a unit. If the
// machine is too busy for that, the sequence starts over with a longer unit.
func TestBeanstalkd(t *testing.T) {
	slow.Needs(t, "beanstalkd")
	t.Parallel()
	port := proc.FreePorts(t, 1)[0]
	server, err := process.NewStarter().Start(
		exec.Command("beanstalkd", "-l", "127.0.0.1", "-p", fmt.Sprint(port)), nil)
	if err != nil {
		t.Fatal(err)
	}
	defer server.Kill()
	node := e2e.StartUpgraded(t, proc.Options{Nodes: 1}).Node(1)
	var sequences sync.WaitGroup // they mostly wait, so -parallel should not limit them
	for seed := range uint64(*beanstalkdSeeds) {
		sequences.Go(func() {
			t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
				for unit := 1; unit <= 16; unit *= 2 {
					if newQueuePair(t, node, proc.Loopback(port), seed, unit).run() {
						return
					}
					t.Logf("the machine is too busy for a unit of %d s", unit)
				}
				t.Fail()
			})
		})
	}
	sequences.Wait()
}

// queuePair is a tube of beanstalkd and a stack of drystone that get the same operations.
type queuePair struct {
	t           *testing.T
	random      *rand.Rand
	unit, lease int // seconds
	tube        *textproto.Conn
	node        *proc.Node
	name, stack string // the stack's name and URL

	ids      map[string]string // beanstalkd's, by value
	leases   map[string]uint64 // drystone's last one, by value; it may have expired
	trace    []string
	differed bool
}

func newQueuePair(t *testing.T, n *proc.Node, address string, seed uint64, unit int) *queuePair {
	name := fmt.Sprintf("jobs-%d-%d", seed, unit)
	q := &queuePair{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), unit: unit, node: n, name: name,
		lease: unit * []int{3, 3, 1, 5}[seed%4], stack: e2e.Route(n, "stacks", name),
		ids: map[string]string{}, leases: map[string]uint64{},
	}
	poll.Eventually(t, "beanstalkd listens", func() bool {
		if conn, err := net.Dial("tcp", address); err == nil {
			q.tube = textproto.NewConn(conn)
		}
		return q.tube != nil
	})
	q.command("use %s", name)
	q.command("watch %s", name)
	return q
}

// run reports whether the sequence kept to its schedule. Only then does a difference count.
func (q *queuePair) run() (onSchedule bool) {
	defer q.tube.Close()
	unit, began := time.Duration(q.unit)*time.Second, time.Now()
	steps := []func(){q.put, q.put, q.put, q.reserve, q.release, q.touch, q.touch, q.delete, q.cancel}
	for i := range *beanstalkdMoments {
		moment := began.Add(2 * unit * time.Duration(i))
		time.Sleep(time.Until(moment))
		q.trace = append(q.trace, fmt.Sprintf("at %v:", moment.Sub(began)))
		q.put()
		for range 14 {
			steps[q.random.IntN(len(steps))]()
		}
		q.reserve()
		q.delayed()
		if time.Since(moment) > unit*9/10 {
			return false
		}
		if q.differed {
			q.t.Fatalf("with leases of %d s:\n%s", q.lease, strings.Join(q.trace, "\n"))
		}
	}
	q.t.Logf("%d jobs, %d equal results", len(q.ids), len(q.trace)-*beanstalkdMoments)
	return true
}

// command sends a command to beanstalkd, and returns the words of its reply and the body.
func (q *queuePair) command(format string, args ...any) (words []string, body string) {
	if err := q.tube.PrintfLine(format, args...); err != nil {
		q.t.Fatal(err)
	}
	readLine := func() (text string) { // a body's own lines end without a CR
		for !strings.HasSuffix(text, "\r\n") {
			part, err := q.tube.R.ReadString('\n')
			if text += part; err != nil {
				q.t.Fatal(err)
			}
		}
		return strings.TrimSpace(text)
	}
	if words = strings.Fields(readLine()); words[0] == "OK" || words[0] == "RESERVED" {
		body = readLine()
	}
	return words, body
}

// stat returns a field of beanstalkd's statistics of a job, or "" if the job is deleted.
func (q *queuePair) stat(value, field string) string {
	_, text := q.command("stats-job %s", q.ids[value])
	_, text, _ = strings.Cut(text, "\n"+field+": ")
	text, _, _ = strings.Cut(text, "\n")
	return text
}

func (q *queuePair) compare(operation string, theirs, ours any) {
	line := fmt.Sprintf("  %s: %v", operation, theirs)
	if fmt.Sprint(theirs) != fmt.Sprint(ours) {
		q.differed, line = true, fmt.Sprintf("%s in beanstalkd, BUT %v in drystone", line, ours)
	}
	q.trace = append(q.trace, line)
}

func (q *queuePair) drawDelay() int { return q.unit * []int{0, 0, 1, 1, 3, 5}[q.random.IntN(6)] }

// drawJob returns a random key of a map that is not empty.
func (q *queuePair) drawJob(from map[string]uint64) string {
	return slices.Sorted(maps.Keys(from))[q.random.IntN(len(from))]
}

func (q *queuePair) put() {
	value, delay := fmt.Sprint("j", len(q.ids)), q.drawDelay()
	words, _ := q.command("put 0 %d %d %d\r\n%s", delay, q.lease, len(value), value)
	q.ids[value] = words[len(words)-1]
	ours := callFor[struct{ Delayed []uint64 }](q.t, q.stack+"/push",
		`{"values":[%q],"delay_ms":%d}`, value, 1000*delay)
	q.compare(fmt.Sprintf("put %s in %d s is delayed", value, delay),
		q.stat(value, "state") == "delayed", len(ours.Delayed) == 1)
}

// reserve takes all jobs that are ready, because the two systems order them differently.
func (q *queuePair) reserve() {
	var theirs, ours []string
	for range q.ids {
		words, value := q.command("reserve-with-timeout 0")
		if words[0] != "RESERVED" {
			break
		}
		theirs = append(theirs, value+"×"+q.stat(value, "reserves"))
	}
	for _, item := range callFor[jobReply](q.t, q.node.URL()+"/v1/reserve",
		`{"stacks":[%q],"count":1000,"lease_ms":%d}`, q.name, 1000*q.lease).Items {
		ours, q.leases[item.Value] = append(ours, fmt.Sprint(item.Value, "×", item.Deliveries)),
			item.Lease
	}
	slices.Sort(theirs)
	slices.Sort(ours)
	q.compare("reserve", theirs, ours)
}

// onLease applies an operation to a job that has been reserved, and compares whether it succeeds.
// beanstalkd would also delete a job whose lease has expired, which an acknowledgement must not.
func (q *queuePair) onLease(command, arguments, operation, fields string) {
	if len(q.leases) == 0 {
		return
	}
	value, theirs := q.drawJob(q.leases), false
	if command != "delete" || q.stat(value, "state") == "reserved" {
		words, _ := q.command("%s %s%s", command, q.ids[value], arguments)
		theirs = words[0] != "NOT_FOUND"
	}
	status, body, _ := e2e.CallJSON(q.t, "POST", q.stack+"/"+operation,
		fmt.Sprint(q.name, "-", len(q.trace)), fmt.Sprintf(`{"lease":%d%s}`, q.leases[value], fields))
	if status != 200 && !strings.Contains(body, `"lease_lost"`) {
		q.t.Fatalf("%s: %d %s", operation, status, body)
	}
	if q.compare(command+" "+value+arguments, theirs, status == 200); command != "touch" {
		delete(q.leases, value)
	}
}

func (q *queuePair) release() {
	delay := q.drawDelay()
	q.onLease("release", fmt.Sprint(" 0 ", delay), "nack", fmt.Sprint(`,"delay_ms":`, 1000*delay))
}

func (q *queuePair) touch() {
	q.onLease("touch", "", "extend", fmt.Sprint(`,"lease_ms":`, 1000*q.lease))
}

func (q *queuePair) delete() { q.onLease("delete", "", "ack", "") }

// delayed compares the delayed jobs, and returns their IDs in drystone.
func (q *queuePair) delayed() map[string]uint64 {
	theirs := slices.DeleteFunc(slices.Sorted(maps.Keys(q.ids)), func(value string) bool {
		return q.stat(value, "state") != "delayed"
	})
	var ours []string
	ids := map[string]uint64{}
	for _, item := range listDelayed(q.t, q.stack) {
		ours, ids[item.Value] = append(ours, item.Value), item.ID
	}
	slices.Sort(ours)
	q.compare("delayed", theirs, ours)
	return ids
}

func (q *queuePair) cancel() {
	if ids := q.delayed(); len(ids) > 0 {
		value := q.drawJob(ids)
		words, _ := q.command("delete %s", q.ids[value])
		q.compare("delete the delayed "+value, words[0] == "DELETED",
			callFor[jobReply](q.t, q.stack+"/cancel", `{"id":%d}`, ids[value]).Cancelled)
	}
}
