package command

import (
	"bytes"
	"errors"
	"io"
	"net/http/httptest"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// echo returns an operation whose result is its input. Each call pushes to a stack of the store.
func echo(name, kind string) operation.Description {
	var sent []byte
	return operation.Description{
		Name: name, Input: kind, Output: kind,
		ParseInput: func(body []byte) ([]byte, error) {
			sent = body
			return native.EncodeCommand(nil, native.Push{Stack: name, Values: [][]byte{body}}), nil
		},
		FormatResult: func([]byte) ([]byte, *operation.Refusal) { return sent, nil },
	}
}

func refused(status int, code string) operation.Description {
	c := echo(strings.ReplaceAll(code, "_", "-"), `{"type": "null"}`)
	c.FormatResult = func([]byte) ([]byte, *operation.Refusal) {
		return nil, &operation.Refusal{
			Own: true, Status: status, Code: code, Title: "No", Detail: "It is " + code,
		}
	}
	return c
}

// service returns the application with the operations that declare adds.
func service(declare func(add func(operation.Description))) (app gateway.Application) {
	declare(func(d operation.Description) { app.Operations = append(app.Operations, &d) })
	return app
}

// counter is a service with an operation for every kind of input.
var counter = &cli.App{Name: "counter", API: service(func(add func(operation.Description)) {
	for name, kind := range map[string]string{
		"add": "integer", "scale": "number", "greet": "string", "set": "boolean", "reset": "null",
	} {
		add(echo(name, `{"type": "`+kind+`"}`))
	}
	add(echo("save", `{"type": ["string", "null"], "contentEncoding": "base64"}`))
	add(echo("sum", `{"type": ["array", "null"], "items": {"type": "integer"}}`))
	add(echo("put", `{"type": "object", "properties": {"Key": {"type": "string"},
		"MaxItems": {"anyOf": [{"type": "null"}, {"type": "integer"}]},
		"tags": {"type": "array", "items": {"type": "string"}},
		"urgent": {"type": "boolean"}, "help": {"type": "boolean"}}}`))
	add(echo("all", `{"type": "array", "items": {"type": "object"}}`))
	add(refused(404, "no_such_thing"))
	add(refused(409, "too_late"))
})}

// TestOperation checks that arguments and flags reach the operation as JSON, and that the command
// prints the result.
func TestOperation(t *testing.T) {
	slow.Long(t)
	node := httptest.NewServer(webtest.NewAPI(webtest.New(), counter.API.Operations...))
	defer node.Close()
	t.Setenv("COUNTER_ENDPOINTS", node.URL)
	for _, c := range []struct {
		args   string // separated by |
		in     string
		status int
		want   string // standard output, or a part of the error message
	}{
		{"add|5", "", 0, "5\n"},
		{"add|-5", "", 0, "-5\n"},
		{"--timeout|9s|add|-5|--timeout|8s", "", 0, "-5\n"},
		{"add|--|-5", "", 0, "-5\n"},
		{"add|-", " 7\n", 0, "7\n"},
		{"add|five", "", cli.ExitUsage, `add "five": expected an integer, such as 5`},
		{"add|\"5\"", "", cli.ExitUsage, "expected an integer"},
		{"add", "", cli.ExitUsage, "missing NUMBER"},
		{"add|1|2", "", cli.ExitUsage, `unexpected argument "2"`},
		{"add|1.5", "", cli.ExitUsage, "expected an integer"},
		{"scale|-1.5", "", 0, "-1.5\n"},
		{"set|true", "", 0, "true\n"},
		{"greet|it's <me>", "", 0, "it's <me>\n"},
		{"greet|5", "", 0, "5\n"},
		{"greet|null", "", 0, "null\n"},
		{"greet|", "", 0, "\n"},
		{"greet|-", "two\nlines", 0, "two\nlines\n"},
		{"greet|\xff", "", cli.ExitUsage, "UTF-8"},
		{"save|-", "\x00\xff", 0, "\x00\xff\n"},
		{"reset", "", 0, ""},
		{"reset|1", "", cli.ExitUsage, "takes no arguments"},
		{"sum|[1,2]", "", 0, "[1,2]\n"},
		{"sum", "", 0, "null\n"},
		{"sum|1, 2", "", 0, "[1,2]\n"},
		{"sum|a", "", cli.ExitUsage, "expected an integer"},
		{"put|--key|a|--max-items|3|--urgent", "", 0, `{"Key":"a","MaxItems":3,"urgent":true}` + "\n"},
		{`put|--tags|["a"]`, "", 0, `{"tags":["a"]}` + "\n"},
		{"put|--tags|a,b|--tags|[]|--tags|c", "", 0, `{"tags":["a","b","c"]}` + "\n"},
		{"put|--max_items|3", "", 0, `{"MaxItems":3}` + "\n"},
		{"put|--max|3", "", cli.ExitUsage, "unknown flag: --max; did you mean --max-items?"},
		{"put|--urgent|--key", "", cli.ExitUsage, "--key"},
		{"put|--max-items|a", "", cli.ExitUsage, "--max-items a: expected an integer"},
		{`put|{"Key":"b"}`, "", 0, `{"Key":"b"}` + "\n"},
		{`put|{"Key":"b"}|--key|c`, "", cli.ExitUsage, "or as flags, not both"},
		{"no-such-thing", "", cli.ExitNothing, "counter: It is no_such_thing"},
		{"too-late", "", cli.ExitFailed, "counter: It is too_late"},
		{"ad|5", "", cli.ExitUsage, "did you mean add"},
		{"--json|--key|K1|add|6", "", 0,
			`{"result":6,"index":26,"request_id":"K1","replayed":false}` + "\n"},
		// --key before the command is the idempotency key.
		{"--key|K2|--json|put|--key|a", "", 0, `{"result":{"Key":"a"},"index":27,"request_id":"K2","replayed":false}` + "\n"},
		{"put|-max-items|3|-key=a&b", "", 0, `{"Key":"a&b","MaxItems":3}` + "\n"},
		{`all|{"a":1,"b":2}`, "", 0, `[{"a":1,"b":2}]` + "\n"},
		{`all|{"a":1},{"a":2}`, "", 0, `[{"a":1},{"a":2}]` + "\n"},
		{"put|--urgent|false", "", cli.ExitUsage, "after an equals sign"},
		{"put|a|3", "", cli.ExitUsage, "as flags, as in: counter put --key hello"},
		{"greet|--key|a", "", cli.ExitUsage,
			"--key sets the idempotency key of a write; it is not an input field"},
	} {
		var out, errs bytes.Buffer
		status := Run(counter, strings.Split(c.args, "|"), strings.NewReader(c.in), &out, &errs)
		got := out.String()
		if status != cli.ExitOK || strings.HasSuffix(c.want, `"`) {
			got += errs.String()
			if strings.Contains(got, c.want) {
				got = c.want
			}
		}
		if status != c.status || got != c.want {
			t.Errorf("%s: exit status %d: %s%s, want %d: %s", c.args, status, out.String(), errs.String(),
				c.status, c.want)
		}
	}
}

// TestOperationOnNamedObject checks the commands of the store's operations: the argument goes into
// the path, and the command prints the first field of the reply.
func TestOperationOnNamedObject(t *testing.T) {
	node := httptest.NewServer(webtest.NewAPI(webtest.New()))
	defer node.Close()
	pushed, err := node.Client().Post(node.URL+"/v1/stacks/a%2Fb/push", "application/json",
		strings.NewReader(`{"values":["1","2","3"]}`))
	if err != nil {
		t.Fatal(err)
	}
	pushed.Body.Close()
	pop := native.Operations.Named("pop").Description
	pop.Command, pop.Reply = operation.Command{Use: "pop STACK"}, []string{"size"}
	app := &cli.App{Name: "store", Commands: func(g *cli.Globals) []*cobra.Command {
		return []*cobra.Command{
			NewOperationCommand(g, native.Operations.Named("size").Description),
			NewOperationCommand(g, pop),
		}
	}}
	for _, c := range []struct{ args, want string }{
		{"size a/b", "3"},
		{"--json size a/b", `{"size":3}`},
		{"pop a/b", "2"},
		{"--key K --json pop a/b", `{"size":1,"index":4,"request_id":"K","replayed":false}`},
	} {
		var out bytes.Buffer
		status := Run(app, strings.Fields("--endpoints "+node.URL+" "+c.args), nil, &out, &out)
		if status != cli.ExitOK || out.String() != c.want+"\n" {
			t.Errorf("%s: exit status %d: %s, want %s", c.args, status, &out, c.want)
		}
	}
}

// TestOperationHelp checks that the help includes the descriptions of an operation and its fields,
// and that an error includes the service's advice.
func TestOperationHelp(t *testing.T) {
	app := &cli.App{Name: "counter", API: service(func(add func(operation.Description)) {
		c := echo("take", `{"type": "object", "properties": {"count":
			{"description": "how many jobs", "type": "integer"}}}`)
		c.Summary = "Takes jobs away."
		add(c)
		none := refused(404, "no_job")
		none.FormatResult = func([]byte) ([]byte, *operation.Refusal) {
			return nil, &operation.Refusal{
				Own: true, Status: 404, Code: "no_job", Title: "No job", Next: "Add one.",
			}
		}
		add(none)
	})}
	node := httptest.NewServer(webtest.NewAPI(webtest.New(), app.API.Operations...))
	defer node.Close()
	t.Setenv("COUNTER_ENDPOINTS", node.URL)
	for line, want := range map[string][]string{
		"--help":      {"take ", "Takes jobs away\n"},
		"take --help": {"Takes jobs away.\n\nChange the state; takes count", "how many jobs"},
		"no-job":      {"No job\n  Add one.\n"},
	} {
		var out bytes.Buffer
		Run(app, strings.Fields(line), nil, &out, &out)
		for _, text := range want {
			if !strings.Contains(out.String(), text) {
				t.Errorf("%s lacks %q:\n%s", line, text, out.String())
			}
		}
	}
}

// A service lacks some flags of serve, and has no commands for queues.
func TestServiceHelpHasGroups(t *testing.T) {
	var out strings.Builder
	Run(counter, []string{"--help"}, nil, &out, &out)
	Run(counter, []string{"serve", "--help"}, nil, &out, &out)
	help := out.String()
	if !strings.HasSuffix(help, "\nOther flags:\n  -h, --help  help for serve\n") ||
		strings.Contains(help, "--resp") || strings.Contains(help, "queues:") {
		t.Errorf("the help is\n%s", help)
	}
}

// TestOperationUnknownOutcome checks that the suggested retry puts the idempotency key before the
// command, where a field named key cannot shadow it.
func TestOperationUnknownOutcome(t *testing.T) {
	service := webtest.New()
	service.With(func(s *webtest.Service) { s.Lose = true })
	node := httptest.NewServer(webtest.NewAPI(service, counter.API.Operations...))
	defer node.Close()
	t.Setenv("COUNTER_ENDPOINTS", node.URL)
	var out, errs bytes.Buffer
	status := Run(counter, []string{"--timeout", "100ms", "put", "--key", "a"}, nil, &out, &errs)
	if status != cli.ExitUnknown || !strings.Contains(errs.String(), "request --fence ") {
		t.Errorf("exit status %d: %s", status, errs.String())
	}
	g := &cli.Globals{App: withDefaults(*counter)}
	root := newRoot(g)
	addOperations(g, root)
	put, _, err := root.Find([]string{"put"})
	if err != nil {
		t.Fatal(err)
	}
	put.InheritedFlags()
	defer func(args []string) { os.Args = args }(os.Args)
	for line, want := range map[string]string{
		"counter put --key a":           "counter --key K put --key a",
		"counter --key K put --key a":   "counter --key K put --key a",
		"counter --json put --key=a":    "counter --key K --json put --key=a",
		"counter --token t put --key a": "counter --key K put --key a",
	} {
		os.Args = strings.Fields(line)
		if err := root.PersistentPreRunE(put, nil); err != nil { // records the command line
			t.Fatal(err)
		}
		unknown := &client.Error{Outcome: client.OutcomeUnknown, RetrySafe: true, RequestID: "K"}
		advice := g.CallFailure(unknown).(*cli.Failure).Next
		if _, command, _ := strings.Cut(advice, ":\n  "); command != want {
			t.Errorf("%s is retried as %s, want %s", line, command, want)
		}
	}
}

// TestOperationNamedLikeACommand checks that the program panics at startup, and names the conflict.
func TestOperationNamedLikeACommand(t *testing.T) {
	for _, name := range []string{"status", "dev", "help", "completion", "events", "faults"} {
		for _, read := range []bool{false, true} {
			a := &cli.App{Name: "counter", API: service(func(add func(operation.Description)) {
				c := echo(name, "")
				c.Read = read
				add(c)
			})}
			panicked := func() (value any) {
				defer func() { value = recover() }()
				return Run(a, []string{"version"}, nil, io.Discard, io.Discard)
			}()
			want := "drystone: the operation " + name + " needs another name: there is a "
			if text, ok := panicked.(string); !ok || !strings.HasPrefix(text, want) {
				t.Errorf("%s: %v", name, panicked)
			}
		}
	}
}

// TestOperationKeepsTheNameOfALaterCommand checks that a service written for release 0.2 still has
// its operation, and that the built-in command of that name remains available.
func TestOperationKeepsTheNameOfALaterCommand(t *testing.T) {
	help := func(a *cli.App, command string) string {
		var out strings.Builder
		if status := Run(a, []string{command, "--help"}, nil, &out, &out); status != cli.ExitOK {
			t.Errorf("%s --help: exit status %d:\n%s", command, status, &out)
		}
		return out.String()
	}
	withOperation := func(name string) *cli.App {
		return &cli.App{Name: "counter", API: service(func(add func(operation.Description)) {
			add(echo(name, ""))
		})}
	}
	for _, name := range yieldingCommands {
		other, same := withOperation("add"), withOperation(name)
		builtIn, _, _ := strings.Cut(help(other, name), "\n")
		for _, a := range []*cli.App{other, same} {
			if got := help(a, "drystone."+name); !strings.HasPrefix(got, builtIn) {
				t.Errorf("drystone.%s is not the built-in command:\n%s", name, got)
			}
		}
		if strings.HasPrefix(help(same, name), builtIn) {
			t.Errorf("the built-in command %s hides the operation", name)
		}
		if got := same.Rebrand("Run `drystone " + name + "`."); got != "Run `counter drystone."+name+"`." {
			t.Errorf("the advice is %q", got)
		}
	}
}

// TestOperationExamples checks the commands that the help and the banner of dev suggest.
func TestOperationExamples(t *testing.T) {
	a := &cli.App{Name: "kv", API: service(func(add func(operation.Description)) {
		get := echo("get", `{"type": "string"}`)
		get.Read = true
		add(get)
		add(echo("put", `{"type": "object", "properties": {"Key": {"type": "string"},
			"Value": {"type": "integer"}, "ttl": {"type": "string", "examples": ["30s"]}}}`))
		list := echo("list", `{"type": "null"}`)
		list.Read = true
		add(list)
	})}
	got := withDefaults(*a)
	if want := "  kv put --key hello --value 5 --ttl 30s\n  kv get hello\n"; got.Example != want {
		t.Errorf("got %q, want %q", got.Example, want)
	}
	if want := `curl -d '{"Key":"hello","Value":5,"ttl":"30s"}' URL/v1/put`; got.Try[0][1] != want {
		t.Errorf("got %q, want %q", got.Try, want)
	}
	if got.Shows != "/v1/list" {
		t.Errorf("%q shows data", got.Shows)
	}
}

// TestNamed: messages have the commands of this program, and others as they are.
func TestRebrand(t *testing.T) {
	for text, want := range map[string]string{
		"Run `drystone dev start 1`.":               "Run `counter dev start 1`.",
		"process 7 (drystone dev)\ndrystone status": "process 7 (drystone dev)\ncounter status",
		"drystone push":                             "drystone push",
	} {
		if got := counter.Rebrand(text); got != want {
			t.Errorf("%s: got %s", text, got)
		}
	}
}

func TestFlagOf(t *testing.T) {
	for field, want := range map[string]string{
		"Key": "key", "MaxItems": "max-items", "lease_ms": "lease-ms", "userID": "user-id",
		"HTTPPort": "http-port", "a1B": "a1b", "É": "é",
	} {
		if got := flagOf(field); got != want {
			t.Errorf("%s: --%s, want --%s", field, got, want)
		}
	}
}

// TestOperationOlderNodes checks the advice to upgrade when nodes reject an input that the command
// accepts.
func TestOperationOlderNodes(t *testing.T) {
	old := echo("put", "")
	old.ParseInput = func([]byte) ([]byte, error) { return nil, errors.New(`there is no field "urgent"`) }
	node := httptest.NewServer(webtest.NewAPI(webtest.New(), &old))
	defer node.Close()
	var out bytes.Buffer
	status := Run(counter, []string{"--endpoints", node.URL, "put", "--urgent"}, nil, &out, &out)
	if status != cli.ExitFailed || !strings.Contains(out.String(), "running a different release") {
		t.Errorf("exit status %d: %s", status, out.String())
	}
}

// TestOperationExampleTags checks that the example has exactly the fields with an example tag.
func TestOperationExampleTags(t *testing.T) {
	type change struct {
		Key    string   `example:"a&b c"`
		Zip    string   `example:"12345"`
		Tags   []string `example:"[\"x\"]"`
		Also   []string `example:"a, b"`
		IDs    []int    `json:"ids" example:"1,2"`
		Delete bool
	}
	o := describeCommand(echo("set", jsonvalue.Schema(reflect.TypeFor[change]())))
	if got, want := o.example("kv"), `kv set --also '["a","b"]' --key 'a&b c' --tags '["x"]' `+
		`--zip 12345 --ids '[1,2]'`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
