package redis

import (
	"crypto/sha1"
	"fmt"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// scriptCommands has the commands with which a connection runs and manages scripts.
var scriptCommands = evalCommands(evalPlans{
	eval:        planEval(true, false),
	evalSHA:     planEval(false, false),
	readEval:    planEval(true, true),
	readEvalSHA: planEval(false, true),
	load:        planScriptLoad,
})

// evalPlans has the plans of the commands that compile or run a script.
type evalPlans struct{ eval, evalSHA, readEval, readEvalSHA, load PlanFunc }

// evalCommands returns the rows of EVAL, SCRIPT and their relatives. The plans are a parameter
// because they depend on the interpreter, whose own command table has these rows too.
func evalCommands(plans evalPlans) []*Command {
	return []*Command{
		data("eval", -3, Writes|NotInScript, noKeys, plans.eval).withKeys(counted(1)),
		data("evalsha", -3, Writes|NotInScript, noKeys, plans.evalSHA).withKeys(counted(1)),
		data("eval_ro", -3, Reads|NotInScript, noKeys, plans.readEval).withKeys(counted(1)),
		data("evalsha_ro", -3, Reads|NotInScript, noKeys, plans.readEvalSHA).withKeys(counted(1)),
		Container("script",
			data("script|load", 3, Writes|NotInScript, noKeys, plans.load),
			data("script|exists", -3, Reads|NotInScript, noKeys, planScriptExists),
			data("script|flush", -2, Writes|NotInScript, noKeys, planScriptFlush),
			data("script|kill", 2, NotInScript, noKeys, planScriptKill),
			data("script|help", 2, NotInScript, noKeys, planScriptHelp)),
	}
}

const errNoScript ReplyError = "NOSCRIPT No matching script. Please use EVAL."

var errLongScript = ReplyError(fmt.Sprintf("ERR a script may have at most %d bytes, and %d words "+
	"and punctuation marks; pass data in ARGV",
	keyspace.MaxScriptBytes, keyspace.MaxScriptBytes/keyspace.ScriptTokenBytes))

// planEval plans EVAL script numkeys [key…] [arg…], and its relatives. If the token may only read,
// the script always runs as a read.
func planEval(hasText, readOnly bool) PlanFunc {
	return func(p *Plan, a [][]byte) {
		c := Eval{HasText: hasText, Access: p.Caller.Access()}
		if hasText {
			c.Text, c.Digest = checkScriptText(p, a[1]), DigestOf(a[1])
		} else {
			c.Digest = Lowered(a[1])
			if len(a[1]) != 2*sha1.Size {
				p.Fail(errNoScript)
			}
		}
		switch keys := p.Integer(a[2]); {
		case keys < 0:
			p.Fail(ReplyError("ERR Number of keys can't be negative"))
		case keys > int64(len(a)-3):
			p.Fail(ReplyError("ERR Number of keys can't be greater than number of args"))
		default:
			c.Keys, c.Args = a[3:3+keys], a[3+keys:]
		}
		if cached := c.Role == operation.Reader && usesCache(p); cached && hasText {
			_ = p.Cache.Load(c.Digest, c.Text) // the query runs without the cache, or reports the error
		} else if cached {
			c.Text, c.HasText = p.Cache.Get(c.Digest)
		}
		if readOnly || c.Role == operation.Reader {
			p.StepOf(readEvalOperation, ReadEval{c}, formatScriptReply)
		} else {
			p.StepOf(evalOperation, c, formatScriptReply)
		}
	}
}

// ScriptCache holds the scripts of read-only tokens, which cannot store scripts through the
// log. It belongs to one node. Only queries depend on it.
type ScriptCache interface {
	Load(digest string, text []byte) error
	Get(digest string) (text []byte, found bool)
	Flush()
}

// usesCache reports whether the caller's scripts belong in the ScriptCache.
func usesCache(p *Plan) bool {
	return p.Cache != nil && p.Caller.Access().Role == operation.Reader
}

func checkScriptText(p *Plan, text []byte) []byte {
	if len(text) > keyspace.MaxScriptBytes {
		p.Fail(errLongScript)
	}
	return text
}

func formatScriptReply(f *Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.NoSuchKey:
		f.Error(string(errNoScript))
	default:
		// Scripts cannot call EVAL or SCRIPT, so the writer belongs to a connection.
		f.ReplyWriter.(*resp.Writer).Convert(r.Values[0])
	}
}

func planScriptLoad(p *Plan, a [][]byte) {
	if !usesCache(p) {
		p.StepOf(loadOperation, LoadScript{Text: checkScriptText(p, a[2])}, formatScriptReply)
		return
	}
	digest := DigestOf(a[2])
	p.Fail(p.Cache.Load(digest, a[2]))
	p.StepOf(findOperation, FindScripts{}, func(f *Formatter) { // the query checks the cluster version
		if !f.Failed(f.Next()) {
			f.String(digest)
		}
	})
}

func planScriptExists(p *Plan, a [][]byte) {
	cached := make([]bool, len(a[2:]))
	if usesCache(p) {
		for i, digest := range a[2:] {
			_, cached[i] = p.Cache.Get(Lowered(digest))
		}
	}
	p.StepOf(findOperation, FindScripts{Digests: a[2:]}, func(f *Formatter) {
		if f.Failed(f.Next()) {
			return
		}
		next := 0
		f.array(func(w ReplyWriter, stored []byte) {
			if cached[next] {
				w.Integer(1)
			} else {
				writeDecimal(w, stored)
			}
			next++
		})
	})
}

func planScriptFlush(p *Plan, a [][]byte) {
	if len(a) > 3 || len(a) == 3 && !Is(a[2], "sync") && !Is(a[2], "async") {
		p.Fail(ReplyError("ERR SCRIPT FLUSH only support SYNC|ASYNC option"))
	}
	p.StepOf(flushOperation, FlushScripts{}, formatOK)
	if p.Err == nil && p.Cache != nil {
		p.Cache.Flush()
	}
}

func planScriptKill(p *Plan, _ [][]byte) {
	p.Fail(ReplyError("NOTBUSY No scripts in execution right now."))
}

var scriptHelp = []string{
	"SCRIPT LOAD <script>: store a script on all nodes, and return its SHA-1 for EVALSHA.",
	"SCRIPT EXISTS <sha1> [<sha1> ...]: return 1 for each script that is stored, otherwise 0.",
	"SCRIPT FLUSH [ASYNC|SYNC]: delete all stored scripts.",
	"SCRIPT KILL: has no effect, because a script ends by itself at max-script-steps.",
}

func planScriptHelp(p *Plan, _ [][]byte) {
	p.Format = func(f *Formatter) {
		f.Array(len(scriptHelp))
		for _, line := range scriptHelp {
			f.Status(line)
		}
	}
}
