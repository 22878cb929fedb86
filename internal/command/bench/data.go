package bench

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"
)

// The temporary data of a run consists of one stack, and of keys whose names begin with the name of
// that stack.

func (r *run) stackPath() string { return "/v1/stacks/" + r.name }
func (r *run) keyPath() string   { return "/v1/kv/" + r.name + "-" + Number }
func (r *run) value() []byte     { return bytes.Repeat([]byte("x"), r.ValueBytes) }

// newRequest returns the request for an operation on one connection.
func (r *run) newRequest(op Operation, connection int) *Request {
	keyPrefix := ""
	if r.Keyed {
		keyPrefix = fmt.Sprintf("%s-%d-%s", r.name, connection, op)
	}
	switch op {
	case Push:
		return r.NewRequest("POST", r.stackPath()+"/push", keyPrefix, r.value())
	case Pop:
		return r.NewRequest("POST", r.stackPath()+"/pop", keyPrefix, nil)
	case Put:
		return r.NewRequest("PUT", r.keyPath(), keyPrefix, r.value())
	default:
		return r.NewRequest("GET", r.keyPath(), "", nil)
	}
}

// createData creates the stack if the run has pops, and the keys if it has gets.
func (r *run) createData(ctx context.Context) error {
	if r.Mix[Pop] > 0 {
		if err := r.sendEach(ctx, 1, "PUT", r.stackPath(), nil, ""); err != nil {
			return fmt.Errorf("cannot create the temporary stack: %w", err)
		}
	}
	if r.Mix[Get] > 0 {
		if err := r.sendEach(ctx, r.Keys, "PUT", r.keyPath(), r.value(), ""); err != nil {
			return fmt.Errorf("cannot create the temporary keys: %w", err)
		}
	}
	return nil
}

// deleteData deletes the stack and the keys, which the nodes would otherwise keep in memory.
func (r *run) deleteData() error {
	ctx := context.Background()
	var stackErr, keysErr error
	if r.Mix[Push]+r.Mix[Pop] > 0 {
		if err := r.sendEach(ctx, 1, "DELETE", r.stackPath(), nil, "no_such_stack"); err != nil {
			stackErr = fmt.Errorf("cannot delete the temporary stack %s: %w", r.name, err)
		}
	}
	if r.Mix[Put]+r.Mix[Get] > 0 {
		if err := r.sendEach(ctx, r.Keys, "DELETE", r.keyPath(), nil, "no_such_key"); err != nil {
			keysErr = fmt.Errorf("cannot delete the temporary keys that begin with %s: %w", r.name, err)
		}
	}
	return cmp.Or(stackErr, keysErr)
}

// abort deletes the data of a run that has failed with cause, and returns the error to report.
func (r *run) abort(cause error) error {
	if err := r.deleteData(); err != nil {
		return fmt.Errorf("%w; %w", cause, err)
	}
	return cause
}

// sendEach sends count requests, numbered from 0, on up to 64 connections. It stops at the first
// failure and returns it, but ignores failures whose error code equals harmless.
func (r *run) sendEach(
	ctx context.Context, count int, method, path string, body []byte, harmless string,
) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	connections := min(count, 64)
	var all sync.WaitGroup
	for first := range connections {
		all.Go(func() {
			c, err := r.Dial(ctx, 0, time.Time{})
			if err != nil {
				fail(err)
				return
			}
			defer c.Close()
			request := r.NewRequest(method, path, "", body)
			for n := first; n < count && ctx.Err() == nil; n += connections {
				request.SetNumber(n)
				_ = c.SetDeadline(time.Now().Add(r.Timeout + grace)) // if this fails, Do fails too
				if code, _ := c.Do(request); code != "" && code != harmless {
					fail(Refusal(code))
				}
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

// Refusal is the error code with which a request failed.
type Refusal string

func (r Refusal) Error() string { return string(r) }
