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

// probe shows the state of a connection: its name, its protocol, whether MULTI is open or aborted,
// and whether a name is watched.
const probe = "CLIENT GETNAME; MULTI; SET probe 1; EXEC; CLIENT GETNAME"

// failureWay is one way to make commands fail.
type failureWay struct {
	name  string
	code  string                    // of the error that each command on data must get; "": any
	begin func() (end func())       // nil: the cluster stays as it is
	spoil func(a []string) []string // nil: the command stays as it is
}

// twins is a connection to a node, and one to redis-server that must end up in the same state.
type twins struct {
	node, redis *respclient.Conn
	commands    [][]string
	history     []string // the commands, with the node's replies
	codes       []string // of the node's errors
	inOutage    bool
	mayClose    bool
	loggedOut   bool // by RESET, which leaves a redis-server without a password usable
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
		var cases []*twins
		for _, name := range must(f.admin.Do("COMMAND", "LIST")).Texts() {
			if byName[name] == nil {
				t.Fatalf("the command %s has no pattern", name)
			}
			for _, prelude := range preludes {
				command := g.expand(byName[name][g.IntN(len(byName[name]))])
				if name == "once" {
					command[1] = fmt.Sprint("once", g.Uint64())
				}
				if way.spoil != nil {
					command = way.spoil(command)
				}
				c := f.connect(prelude)
				if c.commands = [][]string{command}; strings.Contains(prelude, "MULTI") && g.IntN(2) == 0 {
					c.commands = append(c.commands, []string{"EXEC"})
				}
				cases = append(cases, c)
			}
		}
		f.run(way, cases)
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
		RESP: true, Flags: []string{"--election", "1500ms", "--max-inflight-bytes", "2MiB"},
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

func (f *failing) connect(prelude string) *twins {
	c := &twins{node: f.dial("secret"), redis: must(respclient.Dial(f.redis, 10*time.Minute))}
	for command := range strings.SplitSeq(prelude, "; ") {
		if c.send(strings.Fields(command)); len(c.codes) > 0 {
			f.t.Fatal("the prelude has failed:", c.history)
		}
	}
	return c
}

func (f *failing) run(way failureWay, cases []*twins) {
	end := func() {}
	if way.begin != nil {
		end = way.begin()
	}
	var all sync.WaitGroup
	for _, c := range cases {
		c.inOutage = way.code == "CLUSTERDOWN"
		all.Go(func() {
			for _, command := range c.commands {
				c.send(command)
			}
		})
	}
	all.Wait()
	end()
	f.await(f.certs.Token, "", "SET", "watched", "changed")
	other := must(respclient.Dial(f.redis, proc.Timeout))
	must(other.Do("SET", "watched", "changed"))
	other.Close()
	failed, closed := 0, 0
	for _, c := range cases {
		if slices.Contains(c.codes, way.code) || way.code == "" && len(c.codes) > 0 ||
			slices.Contains(c.codes, "UNKNOWN") {
			failed++
		}
		if c.loggedOut {
			c.node.Do("AUTH", "secret") // if that fails, so does the probe
		}
		got, want := stateOf(c.node), stateOf(c.redis)
		if got == "closed" && (c.mayClose || way.code == "NOAUTH") { // 5 s without a token end it
			closed++
		} else if got != want {
			f.t.Errorf("seed %d, %s: after %q\nredis-server: %s\ndrystone:     %s", *firstSeed, way.name,
				c.history, want, got)
		}
		c.node.Close()
		c.redis.Close()
	}
	f.t.Logf("%-17s %d connections: %d had that error, %d were closed", way.name, len(cases), failed,
		closed)
	if failed < len(cases)/3 || closed > len(cases)/3 && way.code != "NOAUTH" {
		f.t.Errorf("%s: too few states after a failure were compared", way.name)
	}
}

// popsOrBlocks matches a word of the commands whose connection is closed in an outage.
var popsOrBlocks = regexp.MustCompile(`^(B?(.M?POP|ZPOPM..)|BRPOPLPUSH|BLMOVE|BLOCK)$`)

// send sends a command to the node, and its counterpart to redis-server.
func (c *twins) send(command []string) {
	reply, err := c.node.Do(command...)
	c.history = append(c.history, fmt.Sprintf("%.20s: %.60s", command, reply))
	code := reply.ErrorCode()
	if err != nil {
		c.mayClose = c.mayClose || c.inOutage && slices.ContainsFunc(command, popsOrBlocks.MatchString)
		return
	} else if code != "" {
		c.codes = append(c.codes, code)
	}
	refused := slices.Contains(strings.Fields("NOPERM NOAUTH TRYAGAIN CLUSTERDOWN UNKNOWN"), code)
	// The node ends a connection that is refused again.
	c.mayClose = c.mayClose || refused && code != "NOPERM" && len(c.codes) > 1
	if command[0] == "ONCE" && len(command) > 2 {
		refused, command = refused || code != "" && command[2] != "EXEC", command[2:]
	}
	switch name := command[0]; {
	case name == "RESET" && code == "":
		c.loggedOut = must(c.node.Do("AUTH", "secret")).Kind == '-' // the token may be revoked
	case name == "CLUSTER" && code == "": // the node queues it with any arguments, to refuse it later
		command = []string{"CLUSTER", "INFO"}
	case name == "EXEC" && (refused || strings.Contains(reply.Text, "NOAUTH")):
		command = []string{"EXEC", "refused"}
	case refused, name == "DECIDE" && code != "", strings.Contains(reply.Text, "not allowed inside a"):
		command = []string{"REFUSED"} // redis-server treats every command that it refuses alike
	case name == "SENTINEL" && code == "":
		command = []string{"PING"}
	case strings.HasSuffix(name, "SUBSCRIBE") && code == "": // it has a reply for each argument
		must(0, c.redis.Send(command))
		must(c.redis.Receive())
		for range len(command) - 2 {
			c.node.Receive() // if that fails, so does the probe
			must(c.redis.Receive())
		}
		return
	case name == "DECIDE":
		command = []string{"GET", "decision"}
	}
	c.redis.Do(command...) // it fails after QUIT
}

// stateOf returns the replies to the probe, without the texts of errors and the results of EXEC.
func stateOf(c *respclient.Conn) (state string) {
	for command := range strings.SplitSeq(probe, "; ") {
		switch reply, err := c.Do(strings.Fields(command)...); {
		case err != nil:
			return "closed"
		case reply.Kind == '-':
			state += "-" + reply.ErrorCode() + " "
		case len(reply.Elements) > 0:
			state += fmt.Sprintf("*%d ", len(reply.Elements))
		default:
			state += reply.String() + " "
		}
	}
	return state
}
