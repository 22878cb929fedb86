package torture

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// respCaller sends the requests of one client over the Redis protocol. It never retries.
type respCaller struct {
	addresses []string // the Redis address of each node
	now       func() int64

	conn *respclient.Conn // nil if there is none
	node int
}

func (c *respCaller) close() {
	if c.conn != nil {
		c.conn.Close()
		c.conn = nil
	}
}

// connect connects to a node, unless it is connected to it already, and selects database 0. It
// reports whether the node has answered.
func (c *respCaller) connect(node int, patience time.Duration) bool {
	if c.node != node {
		c.close()
	}
	if c.node = node; c.conn == nil {
		if c.conn, _ = respclient.Dial(c.addresses[node-1], patience); c.conn == nil {
			return false
		}
	}
	c.conn.SetDeadline(time.Now().Add(patience))
	reply, err := c.conn.Do("SELECT", "0")
	if err != nil || reply.Text != "OK" {
		c.close()
	}
	return c.conn != nil
}

// do sends operations as one pipeline, and returns them with their outcomes. A transaction must be
// the only operation in ops.
func (c *respCaller) do(
	ctx context.Context, ops []history.Op, node int, patience time.Duration,
) []history.Op {
	ops, called := slices.Clone(ops), c.now()
	watched := ops[0].Args.If != nil && !ops[0].Script
	// Expect a missing key until c.watch has read it. The request history needs a condition even if
	// that read never happens.
	if watched {
		ops[0].Args.If = []history.Condition{{Key: ops[0].Args.If[0].Key, Exists: new(false)}}
	}
	commands, selected := make([][][]string, len(ops)), 0
	for i := range ops {
		ops[i].Node, ops[i].CallNs, ops[i].ReturnNs = node, called, called
		ops[i].Outcome, ops[i].Code, ops[i].Result = history.NotApplied, codeUnreachable, nil
		if commands[i] = commandsOf(&ops[i], &selected); len(ops) > 1 {
			ops[i].Position = i + 1
		}
	}
	// In an outage, a node returns the error UNKNOWN after 2.5 s. Double the timeout, so that some
	// clients wait long enough to receive it.
	if !c.connect(node, 2*patience) {
		return ops
	}
	conn := c.conn
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if watched && !c.watch(&ops[0].Args.If[0]) {
		ops[0].Code = codeAborted
		c.close()
		return ops
	}
	err := conn.Send(slices.Concat(commands...)...)
	for i := range ops {
		var reply respclient.Reply
		for n := len(commands[i]); n > 0 && err == nil; n-- {
			reply, err = conn.Receive()
		}
		ops[i].Outcome, ops[i].Code, ops[i].ReturnNs = history.Unknown, codeNoAnswer, c.now()
		if err == nil {
			understandRESP(&ops[i], reply)
		}
	}
	if err != nil {
		c.close()
	}
	return ops
}

// watch sends WATCH and GET for the condition's key. If the key exists, it changes the condition to
// expect the value that it has read. It reports whether both commands succeeded.
func (c *respCaller) watch(condition *history.Condition) (ok bool) {
	reply, err := c.conn.Do("WATCH", condition.Key)
	if err != nil || reply.Text != "OK" {
		return false
	}
	if reply, err = c.conn.Do("GET", condition.Key); reply.Kind == '$' && !reply.Null {
		condition.Exists, condition.Value = nil, &reply.Text
	}
	return err == nil && reply.Kind == '$'
}

// commandsOf returns the commands of an operation. The reply to the last command is the operation's
// reply.
func commandsOf(op *history.Op, selected *int) [][]string {
	all, last := selecting(selected, &op.Args), []string{"EXEC"}
	switch {
	case op.Script:
		last = scriptCommand(op)
	case op.Op == history.Txn:
		all = append(append(all, []string{"MULTI"}), stepCommands(op.Args.Then, selected)...)
	default:
		last = commandOf(op.Op, &op.Args)
	}
	if op.Key != "" {
		last = append([]string{"ONCE", op.Key}, last...)
	}
	return append(all, last)
}

func stepCommands(steps []history.Step, selected *int) (all [][]string) {
	for i := range steps {
		all = append(all, selecting(selected, &steps[i].Args)...)
		all = append(all, commandOf(steps[i].Do, &steps[i].Args))
	}
	return all
}

func commandOf(do string, a *history.Args) []string {
	if history.OnCollection(do) {
		return collectionCommand(do, a)
	}
	switch do {
	case history.Push:
		return append([]string{"LPUSH", a.Stack}, a.Values...)
	case history.Pop:
		if a.WaitMs > 0 {
			return []string{"BLPOP", a.Stack, strconv.FormatFloat(float64(a.WaitMs)/1000, 'f', -1, 64)}
		}
		return []string{"LPOP", a.Stack, strconv.Itoa(a.Count)}
	case history.Move: // not a Redis command; txnScript turns it into LMOVE
		return append([]string{do}, a.Stacks...)
	case history.Top:
		return []string{"LINDEX", a.Stack, "0"}
	case history.Size:
		return []string{"LLEN", a.Stack}
	case history.Put:
		command := []string{"SET", a.Key, a.Value}
		if ttl, _ := time.ParseDuration(a.TTL); ttl > 0 {
			command = append(command, "PX", strconv.FormatInt(ttl.Milliseconds(), 10))
		}
		if a.Exists != nil {
			command = append(command, map[bool]string{true: "XX", false: "NX"}[*a.Exists])
		}
		return command
	case history.Delete:
		return []string{"DEL", a.Key}
	case history.Incr:
		return []string{"INCRBY", a.Key, strconv.FormatInt(a.By, 10)}
	case history.Decide:
		return []string{"DECIDE", a.Name, a.Value}
	}
	return []string{"GET", a.Thing()}
}

// understandRESP fills in the outcome of an operation from its reply.
func understandRESP(op *history.Op, reply respclient.Reply) {
	var result history.Result
	if op.Script && reply.Kind != '-' {
		result = resultOfScript(&op.Args, reply)
	} else {
		result = resultOf(op.Op, &op.Args, reply)
	}
	switch op.Outcome, op.Code = history.Applied, result.Code; {
	case op.Code == "":
		op.Result = &result
	case history.IsAnswer(op.Code):
	case expected[op.Code] && op.Code != "unknown":
		op.Outcome = history.NotApplied
	default:
		op.Outcome = history.Unknown
	}
}

// resultOf converts a reply to a Result. A reply that reports a regular outcome, such as a missing
// key, gets the matching code of package history (see history.IsAnswer). The code of any other
// error is its first word, in lower case.
func resultOf(do string, a *history.Args, reply respclient.Reply) history.Result {
	code := func(code string) history.Result { return history.Result{Code: code} }
	number, _ := strconv.Atoi(reply.Text)
	switch {
	case strings.HasPrefix(reply.Text, "ERR value is not an integer"):
		return code(history.NotANumber)
	case reply.Kind == '-':
		return code(strings.ToLower(reply.ErrorCode()))
	case history.OnCollection(do):
		return collectionResult(do, reply)
	case do == history.Txn && reply.Null && a.If != nil:
		return code(codeAborted)
	case do == history.Txn:
		return resultOfSteps(a, true, reply)
	case do == history.Pop && a.WaitMs > 0 && len(reply.Elements) == 2:
		return history.Result{Values: reply.Texts()[1:]}
	case do == history.Pop, do == history.Top, do == history.Move:
		return history.Result{Values: reply.Texts(), Empty: reply.Null}
	case do == history.Push, do == history.Size:
		return history.Result{Size: number}
	case do == history.Put && reply.Null:
		return code(history.RevisionMismatch)
	case do == history.Delete && number == 0, reply.Null && a.Key != "":
		return code(history.NoSuchKey)
	case do == history.Put, do == history.Delete:
		return history.Result{}
	case reply.Null:
		return code(history.Undecided)
	}
	return history.Result{Values: reply.Texts()}
}

// resultOfSteps returns the result of a transaction from the replies to one of its branches.
func resultOfSteps(a *history.Args, held bool, reply respclient.Reply) history.Result {
	steps := a.Steps(held)
	// positions holds the index of each step's reply. The other replies belong to SELECT commands.
	var positions []int
	replies, selected := 0, 0
	for i := range steps {
		replies += len(selecting(&selected, &steps[i].Args)) + 1
		positions = append(positions, replies-1)
	}
	if len(reply.Elements) != replies {
		return history.Result{Code: codeStrange}
	}
	r := history.Result{Succeeded: held}
	for i, at := range positions {
		step := resultOf(steps[i].Do, &steps[i].Args, reply.Elements[at])
		if r.Results = append(r.Results, step); step.Code != "" && !history.IsAnswer(step.Code) {
			return history.Result{Code: codeStrange}
		}
	}
	return r
}
