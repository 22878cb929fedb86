package redisclients

import (
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// otherPatterns has the commands that patterns lacks. WATCH names a key that always changes later:
// the commands run concurrently, so another key may change before it on only one of the servers.
const otherPatterns = `MULTI; EXEC; DISCARD; WATCH watched; ONCE once EXEC; ONCE once INCR key
DECIDE decision value; FLUSHDB; FLUSHALL; TIME; MEMORY USAGE key; HELLO 3; AUTH secret; RESET; QUIT
READONLY; READWRITE; CLUSTER INFO; INFO server; CLIENT SETNAME name; CONFIG GET save; FUNCTION FLUSH
RANDOMKEY; XGROUP CREATE stream g 0 MKSTREAM; XREADGROUP GROUP g c STREAMS stream 0; XACK stream g 1
XPENDING stream g; XCLAIM stream g c 0 1; XAUTOCLAIM stream g c 0 0; XINFO GROUPS stream
XSETID stream 9
COMMAND COUNT; PUBLISH nobody value; PUBSUB NUMPAT; SUBSCRIBE key; PSUBSCRIBE key; UNSUBSCRIBE
PUNSUBSCRIBE; SENTINEL replicas drystone; ROLE; WAIT 0 0; EVAL return(1) 1 key; EVAL_RO return(1) 0
EVALSHA unknown 1 key; EVALSHA_RO unknown 0; SCRIPT LOAD return(1); SCRIPT EXISTS unknown
SLOWLOG LEN`

// The states in which a command fails.
var preludes = []string{
	"PING", "WATCH watched", "MULTI; SET queued 1", "WATCH watched; MULTI; SET queued 1",
}

// failureWay is one way to make commands fail.
type failureWay struct {
	name  string
	code  string                    // of the error that each command on data must get; "": any
	begin func() (end func())       // nil: the cluster stays as it is
	spoil func(a []string) []string // nil: the command stays as it is
}

// failureCase is what a connection sends before a failure, and during it.
type failureCase struct {
	prelude  string
	commands [][]string
}

// TestFailures fails each command in each way, inside and outside MULTI and WATCH, and then
// compares the state of its connection with that of a connection to redis-server. -seed chooses the
// arguments, and which transactions are ended during the failure.
//
// It runs alone, because its connections fill the machine.
func TestFailures(t *testing.T) {
	slow.Long(t)
	f := startFailing(t)
	g := generator{Rand: rand.New(rand.NewPCG(uint64(*firstSeed), 1))}
	g.deadlines = g.Perm(2000)
	all := slices.Concat(patterns, strings.Split(otherPatterns, "\n"))
	byName := map[string][]string{}
	for pattern := range strings.SplitSeq(strings.Join(all, "; "), "; ") {
		name, _, _ := strings.Cut(strings.ToLower(pattern), " ")
		byName[name] = append(byName[name], pattern)
	}
	for _, way := range f.ways(&g) {
		var cases []failureCase
		for _, name := range must(f.admin.Do("COMMAND", "LIST")).Texts() {
			if byName[name] == nil {
				t.Fatalf("the command %s has no pattern", name)
			}
			for _, prelude := range preludes {
				command := g.expand(byName[name][g.IntN(len(byName[name]))])
				if way.spoil != nil {
					command = way.spoil(command)
				}
				c := failureCase{prelude: prelude, commands: [][]string{command}}
				if strings.Contains(prelude, "MULTI") && g.IntN(2) == 0 {
					c.commands = append(c.commands, []string{"EXEC"})
				}
				cases = append(cases, c)
			}
		}
		f.check(way, cases)
	}
}

// failing is a cluster whose leader can be made to fail commands, and a redis-server.
type failing struct {
	t       *testing.T
	cluster *proc.Cluster
	leader  *proc.Node
	certs   proc.Certs
	tokens  []byte // the tokens file, without the token "secret"
	admin   *respclient.Conn
	redis   string
}

func startFailing(t *testing.T) *failing {
	f := &failing{t: t, certs: proc.NewCerts(t), redis: startRedis(t)}
	f.tokens = must(os.ReadFile(filepath.Join(f.certs.Dir, "tokens")))
	f.cluster = proc.StartSecure(t, proc.Options{
		RESP:  true,
		Flags: []string{"--election", "1500ms", "--max-inflight-bytes", "2MiB", "--resp-wait", "0"},
	}, f.certs)
	f.leader = f.cluster.WaitLeader()
	f.leader.WaitStatus("the cluster version", func(s api.Status) bool {
		return s.ClusterVersion == api.ClusterVersion
	})
	f.admin = f.dial(f.certs.Token)
	f.setRole("admin", "")
	return f
}

func (f *failing) dial(token string) *respclient.Conn {
	c := respclient.New(must(tls.Dial("tcp", f.leader.RESP, f.certs.TLS)))
	c.SetDeadline(time.Now().Add(10 * time.Minute))
	must(c.Do("AUTH", token))
	return c
}

// await repeats a command on new connections until it gets an error with a code, or none for "".
func (f *failing) await(token, code string, command ...string) {
	for end, again := time.Now().Add(proc.Timeout), time.Tick(50*time.Millisecond); ; <-again {
		c := f.dial(token)
		reply := must(c.Do(command...))
		if c.Close(); reply.ErrorCode() == code {
			return
		} else if time.Now().After(end) {
			f.t.Fatalf("%.40q gets %.200s, and not %q", command, reply, code)
		}
	}
}

// setRole changes the role of the token "secret", and waits until a write with it gets code.
func (f *failing) setRole(role, code string) {
	content, path := slices.Clone(f.tokens), filepath.Join(f.certs.Dir, "tokens")
	if role != "" {
		content = fmt.Appendf(content, "app %s sha256:%x\n", role, sha256.Sum256([]byte("secret")))
	}
	must(0, os.WriteFile(path+".new", content, 0o600))
	must(0, os.Rename(path+".new", path))
	f.await("secret", code, "DEL", "none")
}

func (f *failing) ways(g *generator) []failureWay {
	withRole := func(role, code string) func() func() {
		return func() func() {
			f.setRole(role, code)
			return func() { f.setRole("admin", "") }
		}
	}
	large := strings.Repeat("x", 40<<10)
	return []failureWay{
		{name: "too few arguments", spoil: func(a []string) []string { return a[:1+g.IntN(len(a))/2] }},
		{name: "too many", spoil: func(a []string) []string { return append(a, "x y", "z") }},
		{name: "a low role", code: "NOPERM", begin: withRole("metrics", "NOPERM")},
		{name: "no token", code: "NOAUTH", begin: withRole("", "NOAUTH")},
		{
			name: "the budget", code: "TRYAGAIN",
			spoil: func(a []string) []string { return append(a, large) },
			begin: func() func() {
				hog := f.dial("secret")
				upload := respclient.Encode([]string{"ECHO", strings.Repeat("x", 1<<20)})
				must(hog.Write(upload[:len(upload)-10]))
				f.await("secret", "TRYAGAIN", "ECHO", large)
				return func() { hog.Close() }
			},
		},
		{name: "no majority", code: "CLUSTERDOWN", begin: func() func() {
			others := slices.DeleteFunc(slices.Clone(f.cluster.Nodes), func(n *proc.Node) bool {
				return n == f.leader
			})
			for _, n := range others {
				n.Pause()
			}
			return func() {
				for _, n := range others {
					n.Resume()
				}
			}
		}},
	}
}

// check compares the states after one way of failing. A stall of the machine is a further outage,
// which hides the state of some connections. Their cases are repeated, and must then match.
func (f *failing) check(way failureWay, cases []failureCase) {
	const attempts = 4
	for attempt := 1; len(cases) > 0; attempt++ {
		results := f.run(way, cases)
		if attempt == 1 {
			f.checkCoverage(way, results)
		}
		cases = nil
		for _, c := range results {
			mayClose := c.mayClose || way.code == "NOAUTH" // 5 s without a token end it
			if c.nodeState == c.redisState || c.nodeState == "closed" && mayClose {
				continue
			}
			report := f.t.Errorf
			if attempt < attempts && showsOutage.MatchString(c.nodeState) {
				report = f.t.Logf
				cases = append(cases, c.failureCase)
			}
			report("seed %d, %s, attempt %d: drystone has %q, and redis-server %q, after %q",
				*firstSeed, way.name, attempt, c.nodeState, c.redisState, c.history)
		}
	}
}

// showsOutage matches the states that a stalled node may cause.
var showsOutage = regexp.MustCompile(`^closed$|-(CLUSTERDOWN|TRYAGAIN|UNKNOWN) `)

// checkCoverage checks that enough commands have failed in the intended way.
func (f *failing) checkCoverage(way failureWay, results []*twins) {
	failed, closed := 0, 0
	for _, c := range results {
		if slices.Contains(c.codes, way.code) || way.code == "" && len(c.codes) > 0 ||
			slices.Contains(c.codes, "UNKNOWN") {
			failed++
		}
		if c.nodeState == "closed" {
			closed++
		}
	}
	total := len(results)
	f.t.Logf("%-17s %d connections: %d had that error, %d were closed", way.name, total, failed,
		closed)
	if failed < total/3 || closed > total/3 && way.code != "NOAUTH" {
		f.t.Errorf("%s: too few states after a failure were compared", way.name)
	}
}

// run sends the commands of all cases during one failure, and then reads the connections' states.
func (f *failing) run(way failureWay, cases []failureCase) []*twins {
	const workers = 8 // their writes share commits, and their handshakes stay within the timeout
	results := make([]*twins, len(cases))
	concurrently(workers, len(cases), func(i int) { results[i] = f.connect(cases[i]) })
	end := func() {}
	if way.begin != nil {
		end = way.begin()
	}
	concurrently(len(cases), len(cases), func(i int) {
		results[i].inOutage = way.code == "CLUSTERDOWN"
		for _, command := range cases[i].commands {
			results[i].send(withNewOnceKey(command))
		}
	})
	end()
	f.await(f.certs.Token, "", "SET", "watched", "changed")
	other := must(respclient.Dial(f.redis, proc.Timeout))
	must(other.Do("SET", "watched", "changed"))
	other.Close()
	concurrently(workers, len(cases), func(i int) { results[i].readStates() })
	return results
}

// concurrently calls do for each index below count, on so many goroutines.
func concurrently(workers, count int, do func(i int)) {
	var all sync.WaitGroup
	for first := range workers {
		all.Go(func() {
			for i := first; i < count; i += workers {
				do(i)
			}
		})
	}
	all.Wait()
}

// withNewOnceKey keeps a ONCE from getting the reply of an earlier one.
func withNewOnceKey(command []string) []string {
	if command[0] != "ONCE" || len(command) < 2 {
		return command
	}
	return slices.Concat([]string{"ONCE", fmt.Sprint("once", rand.Uint64())}, command[2:])
}

// connect returns connections on which the prelude of a case has succeeded.
func (f *failing) connect(of failureCase) *twins {
	for end := time.Now().Add(proc.Timeout); ; {
		c := &twins{failureCase: of, node: f.dial("secret")}
		c.redis = must(respclient.Dial(f.redis, 10*time.Minute))
		for command := range strings.SplitSeq(of.prelude, "; ") {
			c.send(strings.Fields(command))
		}
		if len(c.codes) == 0 {
			return c
		}
		if !showsOutage.MatchString("-"+c.codes[0]+" ") || time.Now().After(end) {
			f.t.Error("the prelude has failed:", c.history)
			return c
		}
		c.close()
	}
}
