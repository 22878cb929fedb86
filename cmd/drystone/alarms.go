package main

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// A job that waits for parts (see client.Jobs.EnqueueWhen) has a head QUEUE.when/NAME, a counter
// QUEUE.when/NAME/ID, and an alarm: a delayed copy of the job in QUEUE.dead, which becomes a dead
// letter if the parts do not arrive in time. Without its alarm, the job would expire silently.

const (
	deadSuffix  = keyspace.DeadSuffix
	fanInSuffix = ".when/"
)

// counterPattern matches the key of a counter. Its groups are the key of the head, and the ID.
var counterPattern = regexp.MustCompile(`(?s)^(.*)/([0-9a-f]{16})$`)

// mayHaveAlarms reports whether a queue has any key of a fan-in. The keys outlive the alarms, so
// the result stays true on a busy queue that is briefly without a pending job. If the token does
// not cover those keys, any delayed item of QUEUE.dead may be an alarm.
func mayHaveAlarms(ctx context.Context, cl *client.Client, queue string) (bool, error) {
	page, err := cl.ListKeys(ctx, client.ListOptions{Prefix: queue + fanInSuffix, Limit: 1})
	if !isRefusal(err) {
		return len(page.Keys) > 0, err
	}
	stack, _, err := cl.GetStack(ctx, queue+deadSuffix, client.ReadOptions{})
	if isRefusal(err) {
		return false, nil // the deletion reports the cause
	}
	return stack.Delayed > 0, err
}

// isRefusal reports whether a node has refused a read because of its name or its token.
func isRefusal(err error) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && (e.Code == "bad_parameter" || e.Code == "wrong_type") ||
		errors.Is(err, client.ErrForbidden) || errors.Is(err, client.ErrNoSuchStack)
}

// listFanInKeys returns a page of the keys of a queue's fan-ins. The page is empty if their prefix
// is too long, or if the token covers only the dead letters.
func listFanInKeys(ctx context.Context, cl *client.Client, queue string, o client.ListOptions) (
	client.KeyList, error,
) {
	o.Prefix = queue + fanInSuffix
	page, err := cl.ListKeys(ctx, o)
	if isRefusal(err) {
		return client.KeyList{}, nil
	}
	return page, err
}

// restoreAlarms pushes the alarm of each pending job of a queue again, after QUEUE.dead was
// deleted. The store has no condition on delayed items, so the queue's first fan-in may have begun
// between mayHaveAlarms and the deletion.
func restoreAlarms(ctx context.Context, cl *client.Client, queue string) error {
	for o := (client.ListOptions{Limit: itemsPage}); ; {
		page, err := listFanInKeys(ctx, cl, queue, o)
		for i := 0; i < len(page.Keys) && err == nil; i++ {
			err = restoreAlarm(ctx, cl, queue, page.Keys[i].Key)
		}
		o.After = page.Next
		if err != nil || o.After == "" {
			return err
		}
	}
}

// restoreAlarm pushes an alarm if key is the counter of a pending job. An alarm that still exists
// makes that push a duplicate.
func restoreAlarm(ctx context.Context, cl *client.Client, queue, key string) error {
	match := counterPattern.FindStringSubmatch(key)
	if match == nil {
		return nil
	}
	headKey, id := match[1], match[2]
	stored, err := cl.Get(ctx, headKey, client.ReadOptions{})
	if err != nil {
		return ignoreMissingKey(err)
	}
	var head struct {
		ID, Alarm string
		Push      client.Fields
	}
	if json.Unmarshal(stored.Value, &head) != nil || head.ID != id || head.Push == nil {
		return nil // key only looks like a counter, or the job has just been enqueued
	}
	counter, err := cl.Get(ctx, key, client.ReadOptions{})
	if err != nil {
		return ignoreMissingKey(err)
	}
	if counter.ExpiresIn < 0 {
		return unknownTTLError(key)
	}
	alarm := client.Fields{"do": "push", "stack": queue + deadSuffix, "delay_ms": counter.ExpiresIn}
	for _, field := range []string{"value", "encoding", "unique", "group", "group_concurrency"} {
		if value, ok := head.Push[field]; ok {
			alarm[field] = value
		}
	}
	if head.Alarm != "" {
		alarm["unique"] = head.Alarm
	}
	isPending := []client.Fields{
		{"key": headKey, "revision": stored.Revision}, {"key": key, "exists": true},
	}
	push := client.Txn{If: isPending, Then: []client.Fields{alarm}}
	_, err = cl.Txn(ctx, push, client.WriteOptions{})
	return err
}

func ignoreMissingKey(err error) error {
	if errors.Is(err, client.ErrNoSuchKey) {
		return nil
	}
	return err
}
