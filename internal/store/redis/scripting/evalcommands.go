package scripting

import (
	"crypto/sha1"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Commands has the commands with which a connection runs and manages scripts.
var Commands = evalCommands(evalPlans{
	eval:        planEval(true, false),
	evalSHA:     planEval(false, false),
	readEval:    planEval(true, true),
	readEvalSHA: planEval(false, true),
	load:        planScriptLoad,
})

// evalPlans has the plans of the commands that compile or run a script.
type evalPlans struct{ eval, evalSHA, readEval, readEvalSHA, load redis.PlanFunc }

// evalCommands returns the command table's rows for SCRIPT, and for EVAL and its variants. The
// plans are a parameter to avoid an initialization cycle: the plans refer to the interpreter, and
// the interpreter's own table (scriptTable) includes these rows.
func evalCommands(plans evalPlans) []*redis.Command {
	return []*redis.Command{
		redis.Row("eval", -3, redis.Writes|redis.NotInScript, redis.NoKeys, plans.eval).
			WithKeys(redis.CountedKeys(1)),
		redis.Row("evalsha", -3, redis.Writes|redis.NotInScript, redis.NoKeys, plans.evalSHA).
			WithKeys(redis.CountedKeys(1)),
		redis.Row("eval_ro", -3, redis.Reads|redis.NotInScript, redis.NoKeys, plans.readEval).
			WithKeys(redis.CountedKeys(1)),
		redis.Row("evalsha_ro", -3, redis.Reads|redis.NotInScript, redis.NoKeys, plans.readEvalSHA).
			WithKeys(redis.CountedKeys(1)),
		redis.Container("script",
			redis.Row("script|load", 3, redis.Writes|redis.NotInScript, redis.NoKeys, plans.load),
			redis.Row("script|exists", -3, redis.Reads|redis.NotInScript, redis.NoKeys, planScriptExists),
			redis.Row("script|flush", -2, redis.Writes|redis.NotInScript, redis.NoKeys, planScriptFlush),
			redis.Row("script|kill", 2, redis.NotInScript, redis.NoKeys, planScriptKill),
			redis.Row("script|help", 2, redis.NotInScript, redis.NoKeys, planScriptHelp)),
	}
}

const errNoScript redis.ReplyError = "NOSCRIPT No matching script. Please use EVAL."

// planEval plans EVAL script numkeys [key…] [arg…], and its variants. If the token may only read,
// the script always runs as a read.
func planEval(hasText, readOnly bool) redis.PlanFunc {
	return func(p *redis.Plan, a [][]byte) {
		c := Eval{HasText: hasText, Access: p.Caller.Access()}
		if hasText {
			c.Text = checkScriptText(p, a[1])
			c.Digest = redis.DigestOf(a[1])
		} else {
			c.Digest = redis.Lowered(a[1])
			if len(a[1]) != 2*sha1.Size {
				p.Fail(errNoScript)
			}
		}
		switch keys := p.Integer(a[2]); {
		case keys < 0:
			p.Fail(redis.ReplyError("ERR Number of keys can't be negative"))
		case keys > int64(len(a)-3):
			p.Fail(redis.ReplyError("ERR Number of keys can't be greater than number of args"))
		default:
			c.Keys = a[3 : 3+keys]
			c.Args = a[3+keys:]
		}
		if cached := c.Role == operation.Reader && usesCache(p); cached && hasText {
			_ = p.Cache.Load(c.Digest, c.Text) // on failure, the query still has the script's text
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

// usesCache reports whether the caller's scripts go into the node's ScriptCache. That applies to a
// read-only token, which cannot store scripts through the log.
func usesCache(p *redis.Plan) bool {
	return p.Cache != nil && p.Caller.Access().Role == operation.Reader
}

func checkScriptText(p *redis.Plan, text []byte) []byte {
	if len(text) > keyspace.MaxScriptBytes {
		p.Fail(redis.ErrLongScript)
	}
	return text
}

func formatScriptReply(f *redis.Formatter) {
	switch r := f.Next(); {
	case f.Failed(r):
	case r.Code == execution.NoSuchKey:
		f.Error(string(errNoScript))
	default:
		// Scripts cannot call EVAL or SCRIPT, so the writer belongs to a connection.
		f.ReplyWriter.(*resp.Writer).Convert(r.Values[0])
	}
}

func planScriptLoad(p *redis.Plan, a [][]byte) {
	if !usesCache(p) {
		p.StepOf(loadOperation, LoadScript{Text: checkScriptText(p, a[2])}, formatScriptReply)
		return
	}
	digest := redis.DigestOf(a[2])
	p.Fail(p.Cache.Load(digest, a[2]))
	// The script is in the node's cache, so nothing needs to be stored. Send an empty FindScripts
	// anyway, so that the gateway checks that the cluster version supports scripts.
	p.StepOf(findOperation, FindScripts{}, func(f *redis.Formatter) {
		if !f.Failed(f.Next()) {
			f.String(digest)
		}
	})
}

func planScriptExists(p *redis.Plan, a [][]byte) {
	cached := make([]bool, len(a[2:]))
	if usesCache(p) {
		for i, digest := range a[2:] {
			_, cached[i] = p.Cache.Get(redis.Lowered(digest))
		}
	}
	p.StepOf(findOperation, FindScripts{Digests: a[2:]}, func(f *redis.Formatter) {
		if f.Failed(f.Next()) {
			return
		}
		next := 0
		f.ElementArray(func(w redis.ReplyWriter, stored []byte) {
			if cached[next] {
				w.Integer(1)
			} else {
				redis.WriteDecimal(w, stored)
			}
			next++
		})
	})
}

func planScriptFlush(p *redis.Plan, a [][]byte) {
	if len(a) > 3 || len(a) == 3 && !redis.Is(a[2], "sync") && !redis.Is(a[2], "async") {
		p.Fail(redis.ReplyError("ERR SCRIPT FLUSH only support SYNC|ASYNC option"))
	}
	p.StepOf(flushOperation, FlushScripts{}, redis.FormatOK)
	if p.Err == nil && p.Cache != nil {
		p.Cache.Flush()
	}
}

func planScriptKill(p *redis.Plan, _ [][]byte) {
	p.Fail(redis.ReplyError("NOTBUSY No scripts in execution right now."))
}

var scriptHelp = []string{
	"SCRIPT LOAD <script>: store a script on all nodes, and return its SHA-1 for EVALSHA.",
	"SCRIPT EXISTS <sha1> [<sha1> ...]: return 1 for each script that is stored, otherwise 0.",
	"SCRIPT FLUSH [ASYNC|SYNC]: delete all stored scripts.",
	"SCRIPT KILL: has no effect, because a script ends by itself at max-script-steps.",
}

func planScriptHelp(p *redis.Plan, _ [][]byte) {
	p.Format = func(f *redis.Formatter) {
		f.Array(len(scriptHelp))
		for _, line := range scriptHelp {
			f.Status(line)
		}
	}
}
