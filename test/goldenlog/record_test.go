package goldenlog

import (
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	recording := flag.Bool("record", false, "first record this build's cluster version")
	if flag.Parse(); *recording {
		record(api.ClusterVersion)
	}
	slow.CollectLess()
	m.Run()
}

// The scripts that run the command in their arguments.
const (
	protectedCall = "return redis.pcall(unpack(ARGV))"
	callInRESP3   = "redis.setresp(3) return redis.call(unpack(ARGV))"
	checkedCall   = "return {redis.pcall(unpack(ARGV)), pcall(redis.acl_check_cmd, unpack(ARGV))}"
)

var admin = redis.Access{Role: operation.Admin}

func encode(argument any) []byte { return dispatch.Operations.Encode(nil, argument) }

func evalOf(text string, access redis.Access, arguments [][]byte) []byte {
	return encode(scripting.Eval{
		HasText: true, Text: []byte(text), Digest: redis.DigestOf([]byte(text)), Args: arguments,
		Access: access,
	})
}

type recorder struct {
	*player
	out       *json.Encoder
	variables map[string]string
	seen      map[string]bool // the names of commands

	clockMayLag bool
	clockStepMs int64
}

// record refuses to replace a recording.
func record(version uint64) {
	file := must(os.OpenFile(pathOf(version, "jsonl.gz"), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644))
	packed := must(gzip.NewWriterLevel(file, gzip.BestCompression))
	r := recorder{
		player: newPlayer(version), out: json.NewEncoder(packed),
		variables: map[string]string{}, seen: map[string]bool{},
	}
	for _, text := range []string{protectedCall, callInRESP3, checkedCall} {
		r.add(entry{Command: text, Setup: true}, "load", encode(scripting.LoadScript{Text: []byte(text)}))
	}
	for line := range strings.Lines(string(must(os.ReadFile("testdata/commands.txt")))) {
		r.addLine(strings.TrimSpace(line))
	}
	snippets := []string{"testdata/defined", "testdata/language", "library/testdata/snippets"}
	for _, name := range snippets {
		text := must(os.ReadFile("../../internal/store/lua/" + name + ".txt"))
		for line := range strings.Lines(string(text)) {
			if line[0] != '\t' {
				r.add(entry{Command: line}, "script", evalOf(
					"return cmsgpack.pack(pcall(function(...) "+line+" end))", admin, nil))
			}
		}
	}
	must(0, packed.Close())
	must(0, file.Close())
	text := strings.Join(constants(), "\n") + "\n"
	must(0, os.WriteFile(pathOf(version, "constants"), []byte(text), 0o644))
}

func (r *recorder) add(e entry, mode string, encoded []byte) {
	e.Mode, e.Encoded = mode, encoded
	e.ClockMayLag = r.clockMayLag
	e.ClockStepMs = r.clockStepMs
	e.Result = r.apply(&e)
	must(0, r.out.Encode(e))
}

func (r *recorder) addLine(line string) {
	line, isSetup := strings.CutPrefix(line, "setup ")
	line = strings.ReplaceAll(line, "LAST_OP", fmt.Sprint(r.op))
	e := entry{Command: line, Setup: isSetup}
	switch first, rest, _ := strings.Cut(line, " "); {
	case line == "" || first == "#":
	case first[0] == '$':
		r.variables[first] = rest
	case first == "clock":
		step, mayLag := strings.CutSuffix(rest, " lagging")
		r.clockMayLag = mayLag
		r.clockStepMs = must(strconv.ParseInt(step, 10, 64))
	case first == "lua":
		r.addWrite(e, "script", evalOf(strings.ReplaceAll(rest, "¶", "\n"), admin, nil))
	case first == "lua128k":
		e.ScriptBytes = 128 << 10
		r.add(e, "script with little memory", evalOf(rest, admin, nil))
	case first == "lua50M":
		e.ScriptSteps = 50_000_000
		r.add(e, "script with many steps", evalOf(rest, admin, nil))
	case first == "http":
		r.addWrite(e, "http", stepOf(rest).Encoded)
	case first == "http2M":
		e.ValueBytes = 2 << 20
		r.add(e, "http with large values", stepOf(rest).Encoded)
	case first == "read":
		r.add(entry{Command: line, Read: true}, "http", stepOf(rest).Encoded)
	case first == "txn":
		var txn native.Txn
		for step := range strings.SplitSeq(rest, "; ") {
			txn.Then = append(txn.Then, stepOf(step))
		}
		r.addWrite(e, "txn", native.Operations.Named("txn").Encode(nil, &txn))
	case first == "import":
		batch := batchOf(rest)
		batch.Since = r.op // the store refuses an import that began before a FLUSHALL
		r.addWrite(e, "import", importer.Write.Encode(nil, batch))
		r.add(entry{Command: line, Read: true}, "check of an import", importer.Check.Encode(nil, batch))
	case first == "return":
		var undelivered redis.Return
		must(0, json.Unmarshal([]byte(rest), &undelivered.Pops))
		r.addWrite(e, "return", encode(undelivered))
	default:
		for _, command := range expand(line, r.variables) {
			r.addCommand(command)
		}
	}
}

// stepOf encodes "OPERATION FIELDS".
func stepOf(text string) native.Step {
	name, fields, _ := strings.Cut(text, " ")
	o := native.Operations.Named(name)
	argument := o.New()
	decodeJSON(fields, argument)
	return native.Step{Do: name, Encoded: o.Encode(nil, argument)}
}

func decodeJSON(text string, value any) {
	input := json.NewDecoder(strings.NewReader(expandJSON(text)))
	input.DisallowUnknownFields()
	must(0, input.Decode(value))
}

// addWrite records a write under each condition that can change its effect.
func (r *recorder) addWrite(e entry, mode string, encoded []byte) {
	if r.add(e, mode, encoded); e.Setup {
		return
	}
	r.add(entry{Command: e.Command, Trial: true}, mode+", first attempt", encoded)
	r.add(entry{Command: e.Command, AtQuota: true}, mode+", at the quota", encoded)
	r.add(entry{Command: e.Command, LaterMs: 200_000}, mode+", after the deadlines", encoded)
	if mode == "script" {
		steps := slices.Repeat([][]byte{encoded}, 3)
		r.add(e, "scripts in MULTI", encode(dispatch.Exec{Steps: steps}))
		r.add(e, "scripts in a pipeline", encode(dispatch.Exec{Steps: steps, Pipelined: true}))
	}
}

// addCommand records a Redis command in each way that it can enter the log. The first command with
// a name is also recorded with restricted tokens, and with each small number of arguments.
func (r *recorder) addCommand(command string) {
	e, arguments := entry{Command: command}, argumentsOf(command)
	r.add(e, "pcall", evalOf(protectedCall, admin, arguments))
	steps, name := planOf(arguments), string(arguments[0])
	for _, step := range steps[:min(len(steps), 3)] {
		r.add(entry{Command: command, Read: dispatch.StepOf(step).Read}, "direct", step)
	}
	if len(steps) > 0 {
		r.add(e, "call in RESP3", evalOf(callInRESP3, admin, arguments))
		r.add(e, "twice in MULTI", encode(dispatch.Exec{Steps: slices.Concat(steps, steps)}))
	}
	if r.seen[name] {
		return
	}
	r.seen[name] = true
	r.add(e, "reader", evalOf(checkedCall, redis.Access{Role: operation.Reader}, arguments))
	if len(steps) == 0 {
		return
	}
	confined := redis.Access{Role: operation.Writer, Prefix: "l"}
	r.add(e, "prefix", evalOf(checkedCall, confined, arguments))
	r.addWrite(e, "script", evalOf(protectedCall, admin, arguments))
	r.addWrite(e, "pipeline", encode(dispatch.Exec{Steps: steps, Pipelined: true}))
	for count := range 7 {
		e.Command = fmt.Sprint(name, " 1@", count)
		r.add(e, "pcall", evalOf(protectedCall, admin, argumentsOf(e.Command)))
	}
}

var table = redis.NewTable(dispatch.Commands)

// planOf returns the encoded steps of a command, or nil if a connection sends none to the log.
func planOf(arguments [][]byte) [][]byte {
	cmd, err := table.LookUp(arguments)
	if err != nil {
		return nil
	}
	var c connection
	p := redis.Plan{Caller: &c}
	p.Name = cmd.Name
	if cmd.Plan(&p, arguments); p.Err != nil {
		return nil
	}
	return c.steps
}

// connection implements redis.Caller.
type connection struct{ steps [][]byte }

func (c *connection) AddStep(_ *execution.Operation, argument any) error {
	c.steps = append(c.steps, encode(argument))
	return nil
}

func (*connection) Access() redis.Access       { return admin }
func (*connection) CheckValue(int) error       { return nil }
func (*connection) CheckHashValue(int) error   { return nil }
func (*connection) UnixMs() int64              { return unixMs }
func (*connection) Seed() uint64               { return 7 }
func (*connection) NameOfCursor(uint64) string { return "" }
