package redis

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// This file describes slow and refused commands for the operator. It has no effect on entries.

// SubscriptionsLimit is the limit on the subscriptions at one node.
const SubscriptionsLimit Limit = "subscriptions"

// Limits lists all values of Limit.
var Limits = []Limit{
	StepsLimit, BytesLimit, ValueLimit, NameLimit, RequestLimit, TextLimit, ArgumentsLimit,
	LeasesLimit, BugLimit, SubscriptionsLimit,
}

// StartLap begins to time an operation of either protocol, unless it is a short push or SET. Those
// cannot be slow, and two readings of the clock would be a noticeable part of their cost.
func StartLap(x *Execution, o *execution.Operation, encoded []byte) execution.Lap {
	if o == nil || !o.Read && len(encoded) < 4<<10 &&
		(execution.KindOf(o) == native.KindPush || execution.KindOf(o) == native.KindPutKey) {
		return execution.Lap{}
	}
	return x.Stopwatch.Start()
}

// Subject identifies a command without its values. Its strings are short, and may be empty.
type Subject struct {
	Script string // the digest
	Key    string // the first
}

// SubjectOf returns the subject of an encoded operation of either protocol. For a transaction or a
// pipeline it is the subject of the first step.
func SubjectOf(o *execution.Operation, encoded []byte) (s Subject) {
	a, err := o.Decode(encoded)
	if err != nil {
		return s
	}
	switch c := a.(type) {
	case *Exec:
		return subjectOfSteps(c.Steps)
	case *ReadExec:
		return subjectOfSteps(c.Steps)
	case *Eval:
		s.Script = Excerpt([]byte(c.Digest))
	case *ReadEval:
		s.Script = Excerpt([]byte(c.Digest))
	case *LoadScript:
		s.Script = DigestOf(c.Text)
	}
	if names := operation.Names(a); len(names) > 0 {
		s.Key = Excerpt([]byte(names[0]))
	}
	return s
}

func subjectOfSteps(steps [][]byte) Subject {
	for _, step := range steps {
		o := StepOf(step)
		if o != nil && execution.KindOf(o) != KindExec && execution.KindOf(o) != kindReadExec {
			return SubjectOf(o, step)
		}
	}
	return Subject{}
}

// SubjectIn returns the subject in the command's arguments, with its name. They may be the Head
// of a resp.DroppedError.
func (c *Command) SubjectIn(a [][]byte) (s Subject) {
	first := int(c.Keys.first)
	switch {
	case len(a) < 3:
	case c.Name == "script|load":
		s.Script = DigestOf(a[2])
	case strings.HasPrefix(c.Name, "eval"):
		if strings.HasPrefix(c.Name, "evalsha") {
			s.Script = Lowered(a[1])
		} else if len(a[1]) != resp.HeadBytes { // or the text may have been cut
			s.Script = DigestOf(a[1])
		}
		if keys, _ := ParseInteger(a[2]); keys > 0 {
			first = 3
		}
	}
	if 0 < first && first < len(a) {
		s.Key = Excerpt(a[first])
	} else if c.findKeys != nil && c.takes(len(a)) {
		if keys := c.findKeys(a[c.nameWords():]); len(keys) > 0 {
			s.Key = Excerpt(keys[0])
		}
	}
	return s
}

// LimitOfScriptError returns the limit that has ended a script with an error, or "". Before cluster
// version api.RefusalsSince only the text shows that.
func LimitOfScriptError(text string) Limit {
	begins := func(e ReplyError) bool { return strings.HasPrefix(text, string(e)) }
	exceeded := begins("ERR the script exceeded its limit of ")
	switch {
	case exceeded && strings.Contains(text, string(StepsLimit)), begins(errRequestSteps):
		return StepsLimit
	case exceeded, begins(errWritten), begins(errLargeReply):
		return BytesLimit
	}
	return limitOfErrorText(text)
}

// limitOfErrorText returns the limit whose constant error message begins a text, or "".
func limitOfErrorText(text string) Limit {
	begins := func(e ReplyError) bool { return strings.HasPrefix(text, string(e)) }
	for e, limit := range limitsOfErrors { // none is a prefix of another
		if begins(e) {
			return limit
		}
	}
	for code, e := range &storeErrors {
		if e != "" && begins(ReplyError(e)) {
			return LimitOf(&Reply{Code: execution.Code(code)})
		}
	}
	return ""
}
