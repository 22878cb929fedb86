package check

import (
	"fmt"
	"strings"

	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// asked returns an operation in words.
func asked(op *history.Op) string {
	if op.Script {
		return inWords(op.Op, &op.Args) + " in a script"
	}
	if op.RESP {
		return inWords(op.Op, &op.Args) + " over RESP"
	}
	return inWords(op.Op, &op.Args)
}

func inWords(do string, a *history.Args) string {
	what := do
	switch do {
	case history.Push:
		what = fmt.Sprintf("push%v", a.Values)
	case history.Pop:
		what = fmt.Sprintf("pop(%d)", a.Count)
	case history.Reserve:
		what = fmt.Sprintf("reserve for %d ms", a.LeaseMs)
	case history.ReserveMany:
		what = fmt.Sprintf("reserve(%d) for %d ms", a.Count, a.LeaseMs)
	case history.Cancel:
		what = fmt.Sprint("cancel ", a.ID)
	case history.Ack, history.Nack, history.Extend:
		what = fmt.Sprintf("%s %d", do, a.Lease)
	case history.HIncrBy, history.ZIncrBy:
		what = fmt.Sprintf("%s(%d) %s", do, a.By, a.Value)
	case history.Put, history.Decide, history.HDel, history.SAdd, history.SRem, history.XAdd:
		what = do + " " + a.Value
	case history.Incr:
		what = fmt.Sprintf("incr(%d)", a.By)
	case history.Txn:
		var conditions []string
		for i := range a.If {
			conditions = append(conditions, conditionInWords(&a.If[i]))
		}
		return fmt.Sprintf("if (%s) then (%s) else (%s)", strings.Join(conditions, " and "),
			stepsInWords(a.Then), stepsInWords(a.Else))
	}
	switch {
	case a.TTL != "":
		what += " for " + a.TTL
	case a.At != "":
		what += " at " + a.At
	case a.DelayMs > 0:
		what += fmt.Sprintf(" in %d ms", a.DelayMs)
	case a.BackoffMs > 0:
		what += fmt.Sprintf(" with a backoff of %d ms", a.BackoffMs)
	case a.Uncounted:
		what += " uncounted"
	}
	return strings.Join(a.Things(), " ") + ": " + what + expected(a.Exists, a.Revision, " if ")
}

func stepsInWords(steps []history.Step) string {
	var all []string
	for i := range steps {
		all = append(all, inWords(steps[i].Do, &steps[i].Args))
	}
	return strings.Join(all, ", ")
}

func conditionInWords(c *history.Condition) string {
	text := c.Thing() + expected(c.Exists, c.Revision, " ")
	if c.Value != nil {
		text += " is " + *c.Value
	}
	if c.Size != nil {
		text += fmt.Sprintf(" has %d items", *c.Size)
	}
	return text
}

func expected(exists *bool, revision history.Revision, before string) string {
	switch {
	case revision > 0:
		return fmt.Sprintf("%sis r%d", before, revision)
	case exists == nil:
		return ""
	case *exists:
		return before + "exists"
	}
	return before + "is missing"
}

// told returns an answer in words.
func told(op *history.Op) string {
	switch {
	case op == nil:
		return "unknown"
	case op.Step > 0:
		return fmt.Sprintf("%s in step %d", op.Code, op.Step)
	case op.Result == nil:
		return op.Code
	}
	if op.Op != history.Txn {
		return resultInWords(op.Op, op.Result)
	}
	var results []string
	for i, step := range op.Args.Steps(op.Result.Succeeded) {
		results = append(results, resultInWords(step.Do, &op.Result.Results[i]))
	}
	branch := map[bool]string{true: "then", false: "else"}[op.Result.Succeeded]
	return fmt.Sprintf("%s (%s)", branch, strings.Join(results, "; "))
}

func resultInWords(do string, r *history.Result) string {
	if r.Code != "" {
		return r.Code
	}
	if len(r.IDs) > 0 {
		return fmt.Sprintf("size %d, delayed as %v", r.Size, r.IDs)
	}
	switch do {
	case history.ReserveMany, history.Delayed:
		var items []string
		for _, item := range r.Items {
			items = append(items, fmt.Sprintf("%s, ID %d, delivery %d", item.Value,
				max(item.Lease, item.ID), item.Deliveries))
		}
		return "[" + strings.Join(items, "; ") + "]"
	case history.Cancel:
		return fmt.Sprint("cancelled: ", r.Cancelled)
	case history.Reserve:
		return fmt.Sprintf("%v, lease %d, delivery %d", r.Values, r.Lease, r.Deliveries)
	case history.Describe:
		return fmt.Sprintf("size %d, %d reserved and %d delayed", r.Size, r.Reserved, r.Delayed)
	case history.Push, history.Size, history.Ack, history.Nack, history.Extend, history.Pause,
		history.Resume:
		return fmt.Sprintf("size %d", r.Size)
	case history.Pop, history.Top, history.Items:
		return fmt.Sprintf("%v, size %d", r.Values, r.Size)
	case history.Delete:
		return "deleted"
	}
	text := strings.Join(r.Values, " ")
	if r.Revision > 0 {
		text = strings.TrimSpace(fmt.Sprintf("%s r%d", text, r.Revision))
	}
	if r.Won {
		text += ", won"
	}
	return text
}
