package scripting

import (
	"slices"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/lua"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Every operation takes an Execution and returns a Reply.
type (
	Execution = execution.Execution
	Reply     = execution.Reply
)

// The kinds of the operations on scripts.
const (
	kindEval         execution.Kind = 115
	kindReadEval     execution.Kind = 116
	kindLoadScript   execution.Kind = 117
	kindFindScripts  execution.Kind = 118
	kindFlushScripts execution.Kind = 119
)

var (
	evalOperation = redis.DeclareGuard(redis.DeclareWrite(kindEval, "eval", eval,
		redis.ReturnsValues|redis.Scripted))
	readEvalOperation = declareReadEval()
	loadOperation     = redis.DeclareWrite(kindLoadScript, "loadScript", loadScript,
		redis.ReturnsValues|redis.Scripted)
	findOperation  = redis.DeclareRead(kindFindScripts, "findScripts", findScripts)
	flushOperation = redis.DeclareWrite(kindFlushScripts, "flushScripts", flushScripts,
		redis.FreesSpace|redis.AdminOnly)
)

// Operations has the operations that run and manage scripts.
var Operations = redis.SinceVersion(api.ScriptsSince,
	evalOperation, readEvalOperation, loadOperation, findOperation, flushOperation)

func declareReadEval() *execution.Operation {
	o := redis.DeclareRead(kindReadEval, "readEval", readEval)
	o.Scripted = true
	return o
}

// Eval runs a script, and stores its text. Reply.Values has the reply in RESP3, which may be an
// error. The code is NoSuchKey if the script is unknown, and TooCostly if it must be sent again
// with more steps: see execution.Scripts.
type Eval struct {
	redis.NoFields
	HasText    bool
	Text       []byte
	Digest     string // the SHA-1 of the script's text; see DigestOf
	Keys, Args [][]byte
	redis.Access
}

// Record encodes or decodes the argument.
func (c *Eval) Record(r *codec.Record) {
	r.Bool(&c.HasText)
	r.Bytes(&c.Text)
	r.String(&c.Digest)
	r.Values(&c.Keys)
	r.Values(&c.Args)
	r.Byte((*byte)(&c.Role))
	r.String(&c.Prefix)
}

// Names returns the declared keys, without the empty ones that libraries pass as placeholders. The
// script may also use undeclared keys.
func (c *Eval) Names() []string {
	return slices.DeleteFunc(redis.NamesOf(c.Keys), func(name string) bool { return name == "" })
}

// DropGuard removes the script's text before a retry is compared with its original, because the
// retry may send only the digest.
func (c *Eval) DropGuard() {
	c.HasText = false
	c.Text = nil
}

// ReadEval is an Eval that may not write, and does not store its text.
type ReadEval struct{ Eval }

func eval(x *Execution, ctx *statemachine.Context, c Eval) Reply {
	return evaluate(x, ctx, &c, false)
}

func readEval(x *Execution, ctx *statemachine.Context, q ReadEval) Reply {
	return evaluate(x, ctx, &q.Eval, true)
}

// evaluate finds or compiles the script of an Eval, and runs it.
func evaluate(x *Execution, ctx *statemachine.Context, c *Eval, readOnly bool) Reply {
	if c.Role > operation.Admin {
		return Reply{Code: execution.BadRequest}
	} else if !chargeStart(x, ctx, runSteps) {
		return retryOrRefuse(x, ctx, errRequestSteps)
	}
	script := x.Script(c.Digest)
	if script == nil {
		if !c.HasText {
			return Reply{Code: execution.NoSuchKey}
		}
		var failure Reply
		script, failure = newScript(x, ctx, c.Text)
		if script == nil {
			return failure
		}
		if !readOnly {
			x.StoreScript(script, false)
			x.Scripts.Changed = true
		}
	}
	r := interpreterOf(x).run(ctx, script, c, readOnly)
	if r.Code == execution.OK {
		x.UseScript(script.Digest)
	}
	return r
}

// newScript compiles text, and charges the request for the work. If that fails, it returns nil and
// the reply to send.
func newScript(x *Execution, ctx *statemachine.Context, text []byte) (
	_ *keyspace.Script, failure Reply,
) {
	if keyspace.ScriptSize(text) > keyspace.MaxScriptBytes {
		return nil, limitReply(x, ctx, redis.ErrLongScript)
	} else if !chargeStart(x, ctx, lua.CompileCost(len(text)).Steps) {
		return nil, retryOrRefuse(x, ctx, errRequestSteps)
	}
	script := &keyspace.Script{Digest: redis.DigestOf(text), Text: string(text)}
	if err := Compile(script); err != nil {
		return nil, limitReply(x, ctx, err)
	}
	return script, Reply{}
}

func errorReply(x *Execution, err error) Reply {
	var w resp.Writer
	w.Error(err.Error())
	return encodedReply(x, w.Bytes())
}

func encodedReply(x *Execution, encoded []byte) Reply {
	x.Fits(len(encoded), 0)
	return Reply{Values: x.Values.Only(encoded)}
}

// LoadScript is SCRIPT LOAD. Reply.Values has the script's digest or an error, in RESP3.
type LoadScript struct {
	noNames
	Text []byte
}

// Record encodes or decodes the argument.
func (c *LoadScript) Record(r *codec.Record) { r.Bytes(&c.Text) }

func loadScript(x *Execution, ctx *statemachine.Context, c LoadScript) (r Reply) {
	if !chargeStart(x, ctx, runSteps+int64(len(c.Text)/hashedPerStep)) {
		return retryOrRefuse(x, ctx, errRequestSteps)
	}
	script := x.Script(redis.DigestOf(c.Text))
	if script == nil {
		if script, r = newScript(x, ctx, c.Text); script == nil {
			return r
		}
	}
	x.StoreScript(script, true)
	var w resp.Writer
	w.String(script.Digest)
	return encodedReply(x, w.Bytes())
}

// FindScripts checks which scripts are stored. Reply.Values has "1" or "0" for each digest, and
// Reply.Size is the total number of stored scripts.
type FindScripts struct {
	noNames
	Digests [][]byte // in upper or lower case
}

// Record encodes or decodes the argument.
func (c *FindScripts) Record(r *codec.Record) { r.Values(&c.Digests) }

func findScripts(x *Execution, _ *statemachine.Context, q FindScripts) Reply {
	if !x.ChargeWork(execution.Steps, len(q.Digests)*redis.LookUpSteps) {
		return Reply{Code: execution.TooCostly}
	}
	r := Reply{Size: uint64(x.ScriptCount())}
	for _, digest := range q.Digests {
		found := "0"
		if x.Script(redis.Lowered(digest)) != nil {
			found = "1"
		}
		if !x.Emit(&r, found) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

// FlushScripts deletes all scripts.
type FlushScripts struct{ noNames }

// Record encodes or decodes the argument.
func (*FlushScripts) Record(*codec.Record) {}

func flushScripts(x *Execution, _ *statemachine.Context, _ FlushScripts) Reply {
	x.FlushScripts()
	return Reply{}
}

// noNames is embedded in the arguments of operations that touch no object, so that a token with any
// prefix may use them.
type noNames struct{ redis.NoFields }

// Names returns no names, because the operation touches no object.
func (noNames) Names() []string { return nil }
