package torture

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// suitsGoClient reports whether doWithGoClient can send an operation. The operation must have no
// idempotency key, because the Go client generates its own.
func suitsGoClient(op *history.Op) bool {
	if op.RESP || op.Key != "" {
		return false
	}
	switch op.Op {
	case history.Push:
		return !op.Args.Delays()
	case history.Pop:
		return op.Args.WaitMs == 0
	case history.Get:
		return op.Args.Key != ""
	}
	return op.Op == history.Incr
}

// doWithGoClient sends an operation through package client, and fills in its outcome. The request
// history records the whole call as one request. So the check fails if the client's retries and
// hedged requests apply a write twice, or if the client misreports an outcome.
func (c *Caller) doWithGoClient(ctx context.Context, op history.Op) history.Op {
	op.CallNs = c.now()
	result, meta, err := callGoClient(ctx, c.goClient, &op)
	op.ReturnNs = c.now()
	endpoint := meta.Endpoint
	failure, failed := errors.AsType[*client.Error](err)
	switch {
	case !failed:
		result.Index = meta.Index
		op.Outcome = history.Applied
		op.Result = &result
	case history.IsAnswer(failure.Code) && !op.Writes():
		op.Outcome = history.Applied
	default:
		op.Outcome = failure.Outcome
	}
	if failed {
		endpoint = failure.Endpoint
		op.Code = failure.Code
	}
	if op.Code == client.CodeCancelled {
		op.Code = codeNoAnswer
	}
	op.Node = 1 + max(0, slices.Index(c.addresses, strings.TrimPrefix(endpoint, "http://")))
	return op
}

func callGoClient(ctx context.Context, c *client.Client, op *history.Op) (
	history.Result, client.Meta, error,
) {
	switch a := &op.Args; op.Op {
	case history.Push:
		var values [][]byte
		for _, v := range a.Values {
			values = append(values, []byte(v))
		}
		pushed, err := c.Push(ctx, a.Stack, values, client.PushOptions{})
		return history.Result{Size: int(pushed.Size)}, pushed.Meta, err
	case history.Pop:
		popped, err := c.Pop(ctx, a.Stack, client.PopOptions{Count: uint64(a.Count)})
		result := history.Result{Size: int(popped.Size), Empty: popped.Empty}
		for _, v := range popped.Values {
			result.Values = append(result.Values, string(v))
		}
		return result, popped.Meta, err
	case history.Get:
		v, err := c.Get(ctx, a.Key, client.ReadOptions{})
		result := history.Result{Values: []string{string(v.Value)}}
		_ = result.Revision.UnmarshalText([]byte(v.Revision)) // a missing key has no revision
		return result, v.Meta, err
	default:
		sum, err := c.Incr(ctx, a.Key, a.By, client.WriteOptions{})
		return history.Result{Values: []string{strconv.FormatInt(sum.Value, 10)}}, sum.Meta, err
	}
}
