package main

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

var update = flag.Bool("update", false, "write golden files anew")

// cliScene is a bad situation that a user of the command line may meet. Its golden file has the
// commands and their whole output.
type cliScene struct {
	name     string
	day      func(*webtest.Service) // nil: fine
	commands []string               // words, by space
}

// clusterScenes run against one node, which is in the state of the scene.
var clusterScenes = []cliScene{
	{"no_quorum", away, []string{"push jobs 1", "--json push jobs 1"}},
	{"no_quorum_read", away, []string{"top jobs", "--json size jobs"}},
	{"no_quorum_status", away, []string{"status"}},
	{"no_quorum_members", func(s *webtest.Service) {
		away(s)
		s.Admin = api.AdminReply{Code: api.CodeNoLeader, Outcome: api.NotApplied,
			Detail: "timed out waiting for the leader"}
	}, []string{"member remove 2", "leader transfer"}},
	{"just_elected", func(s *webtest.Service) {
		away(s)
		s.View.Members = webtest.Contact(-1, 20, 20)
	}, []string{"pop jobs"}},
	{"paused_leader", func(s *webtest.Service) {
		s.Refuse, s.View.NodeID, s.View.LeaderID = api.CodeNoLeader, 2, 3
		s.View.Members = webtest.Contact(9_000, -1, 9_000)
	}, []string{"top jobs"}},
	{"unknown", func(s *webtest.Service) { s.Lose = true },
		[]string{"--key k1 push jobs 1", "--key k1 --json push jobs 1", "push jobs two\u00a0words"}},
	{"unknown_member", func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: "the membership change has started, but a majority has not confirmed it yet"}
	}, []string{"member remove 2"}},
	{"unknown_transfer", func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: api.CodeOutcomeUnknown, Outcome: api.Unknown,
			Detail: "the leadership transfer has started, but there is no leader yet"}
	}, []string{"leader transfer", "leader transfer 2"}},
	{"replayed", nil, []string{"--key k1 push jobs 1", "--key k1 push jobs 1",
		"--key k1 --json push jobs 1", "size jobs", "--key k2 pop none", "push none 1",
		"--key k2 pop none", "--key k2 --json pop none"}},
	{"keys", nil, []string{"kv get color", "kv put color red", "kv get color", "--json kv get color",
		"--json kv put color blue --if-revision r3", "kv put color x --if-revision r2",
		"kv put color x --if-missing", "kv incr color", "kv incr n", "--json kv incr n --by -3",
		"kv put n 1 --ttl 0s", "kv list", "kv list --revisions --limit 1", "--json kv list --prefix n",
		"kv delete n --if-revision r2", "kv delete n", "--json kv delete color", "kv delete color",
		"kv put a b c", "kv put color", "kv put color x --if-revision=",
		"kv delete color --if-revision 12", "kv watch --after last", "kv watch --after=",
		"kv incr m --by 010", "kv incr m --by -08", "kv incr m --by x", "kv"}},
	{"decisions", nil, []string{"decide hour", "decide hour dawn", "decide hour noon",
		"--json decide hour noon", "--json decide hour", "kv get hour", "decide", "decide a b c"}},
	{"transaction", nil, []string{
		`txn {"then":[{"do":"push","stack":"jobs","values":["1","2"]},{"do":"put","key":"n","value":"7"}]}`,
		`txn {"if":[{"key":"n","value":"8"}],"else":[{"do":"pop","stack":"jobs"},{"do":"incr","key":"n"},` +
			`{"do":"get","key":"n"},{"do":"delete","key":"n"},{"do":"size","stack":"jobs"}]}`,
		`--json txn {"then":[{"do":"top","stack":"jobs"}]}`,
		`txn {"then":[{"do":"pop","stack":"jobs"},{"do":"get","key":"none"}]}`,
		`txn {"then":[{"do":"fly"}]}`, "txn then", "size jobs",
		`txn {"then":[{"do":"describe","stack":"jobs"},{"do":"reserve","stack":"jobs"},` +
			`{"do":"pop","stack":"jobs"},{"do":"create","stack":"new"},{"do":"listStacks"}]}`}},
	{"leases", nil, []string{"push jobs one two", "--key k1 reserve jobs --lease 1m", "ack jobs 4",
		"ack jobs 4", "--json reserve jobs --max-deliveries 1", "--json extend jobs 7 --lease 1h",
		"nack jobs 7", "reserve jobs.dead --bottom", "nack jobs.dead 10", "reserve jobs.dead",
		"reserve jobs", "--json reserve jobs --wait 1ms", "reserve none", "ack jobs", "ack jobs one",
		"reserve jobs --lease 0"}},
	{"operators", nil, []string{"push jobs one two", "reserve jobs --max-deliveries 1 --lease 1h",
		"leases jobs", "--json leases jobs", "nack jobs 4", "requeue jobs", "--json requeue jobs",
		"requeue jobs --count 0", "requeue none", "leases none", "decide a 1", "decide b 2",
		"decisions", "decisions --values --prefix b", "--json decisions"}},
	{"request", nil, []string{"--key k1 push jobs 1", "request k1", "--json request k1",
		"request k2", "request --fence k2", "--json request k2", "--key k2 push jobs 2",
		"request --forget k1", "request k1", "--key 1.2.3 pop jobs", "request \"1.2.3\""}},
	{"request_unknown", func(s *webtest.Service) { s.Lose = true },
		[]string{"request --fence k1", "--key 1.2.3 push jobs 1"}},
	{"key_reused", nil, []string{"--key k1 push jobs 1", "--key k1 push jobs 2",
		"--key k1 --json push jobs 2"}},
	{"deadline_passed", refusing(api.CodeExpired), []string{"push jobs 1"}},
	{"table_full", refusing(api.CodeTableFull), []string{"push jobs 1"}},
	{"overload", refusing(api.CodeOverload), []string{"push jobs 1", "top jobs"}},
	{"draining", refusing(api.CodeDraining), []string{"push jobs 1"}},
	{"bootstrapping", func(s *webtest.Service) {
		s.Refuse, s.View.Health = api.CodeBootstrapping, api.HealthBootstrapping
		s.View.Reason = "bootstrap is waiting for node 2, node 3"
	}, []string{"push jobs 1"}},
	{"wiped", func(s *webtest.Service) {
		s.Refuse, s.View.Health = api.CodeQuarantined, api.HealthQuarantined
		s.View.Reason = "node 1 has a different data directory; if the old one is lost, run " +
			"`drystone member replace 1`"
	}, []string{"push jobs 1", "top jobs"}},
	{"disk_full", func(s *webtest.Service) {
		s.Refuse = api.CodeNoSpace
		s.View.Health = api.HealthDiskFull
		s.View.Reason = "the disk with d is full: this node rejects writes, and resumes automatically " +
			"once space is available. Free disk space, or delete data that is no longer needed"
	}, []string{"--key k1 push jobs 1"}},
	{"too_large", nil, []string{"push jobs 12345678901"}},
	{"bad_name", nil, []string{`top --quoted ""`, `top --quoted "a`,
		"stack create " + strings.Repeat("n", 513)}},
	{"empty", nil, []string{"stack create jobs", "pop jobs", "--json pop jobs", "top jobs",
		"size jobs"}},
	{"missing", nil, []string{"pop jobs", "--json pop jobs", "top jobs", "size jobs",
		"push --must-exist jobs 1", "stack delete jobs", "stack items jobs"}},
	{"deleted", nil, []string{"stack create jobs", "--key k1 stack delete jobs",
		"--key k1 stack delete jobs", "stack delete jobs"}},
	{"member_exists", admin(api.CodeMemberExists, "node 2 is already a member"),
		[]string{"member add 2 127.0.0.1:22379"}},
	{"number_used", admin(api.CodeNumberUsed, "node 4 was removed, and node IDs are "+
		"never reused: choose another ID"), []string{"member add 4 127.0.0.1:42379"}},
	{"member_unreachable", admin(api.CodeMemberUnreachable, "the leader, node 1, cannot "+
		"connect to node 6 at 127.0.0.1:1"), []string{"member add 6 127.0.0.1:1"}},
	{"learner_behind", admin(api.CodeLearnerBehind, "node 4 has not caught up with the log"),
		[]string{"member promote 4"}},
	{"unsafe_change", admin(api.CodeUnsafeChange, "without node 2 there would be "+
		"2 voters, 1 of them responding, but a quorum needs 2"),
		[]string{"member remove 2", "--json member remove 2"}},
	{"no_such_member", admin(api.CodeNoSuchMember, "node 9 is not a member"),
		[]string{"member remove 9", "member replace 9"}},
	{"not_a_voter", admin(api.CodeNotVoter, "node 4 is not a voter in this cluster"),
		[]string{"leader transfer 4"}},
	{"transfer_failed", admin(api.CodeTransferFailed, "node 2 did not take over leadership within an "+
		"election timeout"), []string{"leader transfer 2"}},
	{"settings", nil, []string{"settings", "settings set max-value-bytes 2KiB",
		"--key k1 --json settings set max_sessions 9", "request k1", "--json settings",
		"settings set session-ttl 600", "settings set max-value 1", "settings set max-value-bytes 1GiB",
		"settings show"}},
	{"misused", nil, []string{"push", "push jobs -1", "pop jobs --count 0", "member remove 0",
		"--key \u00a0 push jobs 1", "--timeout 2m top jobs", "psuh jobs 1", "explain nonsense"}},
}

func away(s *webtest.Service) {
	s.Refuse, s.View.LeaderID, s.View.Role = api.CodeNoLeader, 0, "pre_candidate"
	s.View.Health, s.View.Reason = api.HealthNoLeader, "no leader: this node reaches 1 of 3 voters, "+
		"including itself, but a quorum needs 2"
	s.View.Members = webtest.Contact(-1, 9_000, 9_000)
}

func refusing(code api.Code) func(*webtest.Service) {
	return func(s *webtest.Service) { s.Refuse = code }
}

func admin(code api.Code, detail string) func(*webtest.Service) {
	return func(s *webtest.Service) {
		s.Admin = api.AdminReply{Code: code, Detail: detail, Outcome: api.NotApplied}
	}
}

func (s *cliScene) serve() *httptest.Server {
	service := webtest.New()
	server := httptest.NewServer(webtest.NewAPI(service))
	settings := api.DefaultSettings()
	settings.MaxValueBytes = 10 // so that a value that is too large fits on a line
	service.Set(settings)
	if s.day != nil {
		service.With(s.day)
	}
	service.With(func(s *webtest.Service) { // no other node answers for it
		s.View.Members[0].HTTP = server.Listener.Addr().String()
		s.View.Members[1].HTTP, s.View.Members[2].HTTP = "127.0.0.1:2", "127.0.0.1:3"
	})
	return server
}

// TestScenes runs them against one node.
func TestScenes(t *testing.T) {
	for _, s := range clusterScenes {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			playScene(t, s.name, s.serve, s.commands)
		})
	}
	files, _ := filepath.Glob("testdata/scenes/*.txt")
	if want := len(clusterScenes) + len(strangeServers) + len(lostAnswers); len(files) != want {
		t.Errorf("%d golden files for %d scenes", len(files), want)
	}
}

// strangeServers are servers that do not answer like a node.
var strangeServers = map[string]http.HandlerFunc{
	"unreachable": nil,
	"no_answer": func(_ http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body) // until then nobody would notice that the caller left
		<-r.Context().Done()
	},
	"broken_off": func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"not_drystone": func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(http.StatusNotFound)
		fmt.Fprint(w, "<html>It works!</html>")
	},
	"bad_gateway": func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	},
}

func TestStrangeServers(t *testing.T) {
	for name, handler := range strangeServers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			serve := func() *httptest.Server {
				server := httptest.NewServer(handler)
				if handler == nil {
					server.Close() // nobody listens there any more
				}
				return server
			}
			playScene(t, name, serve, []string{
				"--key k1 push jobs 1", "--json --key k1 push jobs 1", "top jobs", "status",
			})
		})
	}
}

// lostAnswers lose requests or answers in different ways, after the node has answered who it is.
var lostAnswers = map[string]http.HandlerFunc{
	"lost_answer":     strangeServers["no_answer"],
	"lost_connection": strangeServers["broken_off"],
	"lost_behind":     strangeServers["bad_gateway"],
}

func TestLostAnswers(t *testing.T) {
	for name, handler := range lostAnswers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			met := func(w http.ResponseWriter, r *http.Request) {
				if r.URL.Path == "/v1/status" {
					w.Header().Set("Drystone-Index", "1")
					fmt.Fprint(w, `{"cluster_id":"c","node_id":1,"health":"ok",`+
						`"settings":{"request_retention_ms":600000}}`)
					return
				}
				handler(w, r)
			}
			serve := func() *httptest.Server { return httptest.NewServer(http.HandlerFunc(met)) }
			playScene(t, name, serve, []string{
				"--key k1 push jobs 1", "--json --key k1 push jobs 1", "top jobs",
			})
		})
	}
}

// What differs from run to run: ports, generated keys, durations, and messages that appear after a
// second.
var varying = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(`front-[0-9a-z]+`), "front-…"},
	{regexp.MustCompile(`within [0-9.]+m?s`), "within …"},
	{regexp.MustCompile(`\b(slot:)?[A-Z2-7]{26}(_born\d+)?\b(:\d+)?`), "KEY"},
	{regexp.MustCompile(`stderr: no node has responded yet; .*\n`), ""},
}

// bareWords are error texts of Go's library, or of a wrong format string. They tell users nothing.
var bareWords = regexp.MustCompile(`context (deadline|canceled)|\bEOF\b|dial tcp|i/o timeout|` +
	`connection re(fused|set)|broken pipe|%!|<nil>|\*errors|goroutine |panic|0x[0-9a-f]{6}`)

// inWords checks that every error explains what happened and what to do next, that an unknown
// outcome comes with the request's id, and that standard output has only values.
func inWords(t *testing.T, text string) {
	if words := bareWords.FindString(text); words != "" {
		t.Errorf("%q in %s", words, text)
	}
	for played := range strings.SplitSeq(strings.TrimSuffix(text, "\n\n"), "\n\n") {
		lines := strings.Split(played, "\n")
		status := lines[len(lines)-1]
		said := strings.Count(played, "\nstderr: ")
		switch inJSON := strings.Contains(played, "\nstderr: {"); {
		case inJSON && !jsonFields.MatchString(played):
			t.Errorf("fields are missing: %s", played)
		case inJSON, strings.Contains(played, "\nstdout: {"): // the answer says it
		case (status == "exit 1" || status == "exit 2" || status == "exit 3") && said < 2,
			status == "exit 4" && said < 1, status == "exit 3" && !strings.Contains(played, "request"):
			t.Errorf("too little is said: %s", played)
		}
		if status != "exit 0" && !strings.Contains(played, " --json ") &&
			strings.Contains(played, "\nstdout: ") {
			t.Errorf("an error on standard output: %s", played)
		}
	}
}

// jsonFields are the fields of an error with --json. None is empty.
var jsonFields = regexp.MustCompile(`{"code":"[^"]+",.*"detail":"[^"]+.*","outcome":"[^"]+",` +
	`"request_id":"[^"]+","retry_safe":(true|false),"next":"[^"]+`)

// playScene runs the commands one after another against a server, and compares their output. On a
// busy machine, a command may run out of time before the server answers, and print something else.
// Then the scene is repeated with more time.
func playScene(t *testing.T, name string, serve func() *httptest.Server, commands []string) {
	file := filepath.Join("testdata", "scenes", name+".txt")
	text, want := "", ""
	for timeout := 800 * time.Millisecond; timeout < time.Minute; timeout *= 5 {
		server := serve()
		text = played(t, server.Listener.Addr().String(), timeout, commands)
		server.Close()
		if *update {
			if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		golden, _ := os.ReadFile(file)
		if want = string(golden); text == want {
			break
		}
	}
	if text != want {
		t.Errorf("got\n%s\nwant\n%s\n(-update writes it anew)", text, want)
	}
	inWords(t, text)
}

// played returns the output of the commands. Each has the given timeout.
func played(t *testing.T, address string, timeout time.Duration, commands []string) string {
	var got bytes.Buffer
	for _, command := range commands {
		args := strings.Split(command, " ")
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "\u00a0", " ")
		}
		c := exec.CommandContext(t.Context(), self(t), args...)
		c.Args[0] = "drystone"
		c.Dir = t.TempDir()
		c.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+address,
			"DRYSTONE_TIMEOUT="+timeout.String())
		var out, errs bytes.Buffer
		c.Stdout, c.Stderr = &out, &errs
		var exit *exec.ExitError
		if err := c.Run(); err != nil && !errors.As(err, &exit) {
			t.Fatal(err)
		}
		fmt.Fprintf(&got, "$ drystone %.60s\n", strings.Join(args, " "))
		for _, stream := range []struct{ name, text string }{
			{"stdout", out.String()}, {"stderr", errs.String()},
		} {
			for line := range strings.Lines(stream.text) {
				fmt.Fprintf(&got, "%s: %s\n", stream.name, strings.TrimSuffix(line, "\n"))
			}
		}
		fmt.Fprintf(&got, "exit %d\n\n", c.ProcessState.ExitCode())
	}
	text := strings.ReplaceAll(got.String(), address, "NODE")
	for _, v := range varying {
		text = v.pattern.ReplaceAllString(text, v.instead)
	}
	_, port, _ := net.SplitHostPort(address)
	if strings.Contains(text, port) {
		t.Errorf("the port is left in %s", text)
	}
	return text
}
