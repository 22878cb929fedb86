package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// maxPopCount is the largest count of one pop.
const maxPopCount = 10_000

// errKeyReused matches the refusal of an idempotency key that belongs to another request.
var errKeyReused = &client.Error{Code: "key_reused"}

// deadLetterQueue returns the queue whose dead letters a stack holds, and whether there is one.
func deadLetterQueue(stack string) (queue string, ok bool) {
	queue, ok = strings.CutSuffix(stack, deadSuffix)
	return queue, ok && queue != ""
}

// deleteDeadStack deletes the dead letters of a queue. It also deletes their stack, unless the
// queue uses fan-ins, whose alarms are in that stack.
func deleteDeadStack(
	ctx context.Context, c *cobra.Command, g *cli.Globals, cl *client.Client, queue string,
) error {
	deleteWhole := func() error {
		return deleteStack(ctx, c, g, cl, queue+deadSuffix, func(deleted client.Meta) error {
			err := restoreAlarms(ctx, cl, queue)
			if e, ok := errors.AsType[*client.Error](err); ok {
				return incompleteCommand(e, g.JSON, fmt.Sprintf("The stack was deleted, but a job that "+
					"began to wait for parts meanwhile may lack its alarm. To restore it, run the command "+
					"again with --key %s.", cmp.Or(g.Write().Key, deleted.RequestID)))
			}
			return err
		})
	}
	deleteLetters := func() error { return deleteDeadLetters(ctx, c, g, cl, queue) }

	mustStay, err := mayHaveAlarms(ctx, cl, queue)
	if err != nil {
		return err
	}
	chosen, other := deleteWhole, deleteLetters
	if mustStay {
		chosen, other = other, chosen
	}
	err = chosen()
	if errors.Is(err, errKeyReused) {
		// The first run with this --key may have chosen the other request, whose reply is stored.
		return other()
	}
	return err
}

// deleteDeadLetters pops the dead letters that a queue has at the first request. Each request and
// its idempotency key follow from the previous reply, so a retry with --key resumes the work, and
// spares the jobs that have died since.
func deleteDeadLetters(
	ctx context.Context, c *cobra.Command, g *cli.Globals, cl *client.Client, queue string,
) error {
	stack := queue + deadSuffix
	o := client.PopOptions{WriteOptions: g.Write(), Count: maxPopCount, End: client.Bottom}
	first, err := cl.Pop(ctx, stack, o)
	if err != nil {
		return err
	}
	meta := first.Meta
	removed := uint64(len(first.Values))
	total := removed + first.Size
	for removed < total {
		if o.Key != "" {
			key, _ := client.ParseKey(o.Key) // the previous request has checked it
			o.Key = fmt.Sprintf("after-%x", sha256.Sum256([]byte(key)))
		}
		o.Count = min(total-removed, maxPopCount)
		part, err := cl.Pop(ctx, stack, o)
		if errors.Is(err, client.ErrNoSuchStack) {
			break // another client has deleted it
		}
		if e, ok := errors.AsType[*client.Error](err); ok {
			return incompleteCommand(e, g.JSON, fmt.Sprintf("The deletion is incomplete: it has removed "+
				"at least %d of %d dead letters. Run it again, without --key, for the rest.", removed, total))
		}
		if err != nil {
			return err
		}
		removed += uint64(len(part.Values))
		meta.Index = part.Index
		meta.Replayed = meta.Replayed && part.Replayed
		if part.Size == 0 {
			break // another client may have taken the rest
		}
	}
	w := g.RecordWrite(c, meta)
	if g.JSON {
		return cli.PrintJSON(c.OutOrStdout(), struct {
			Deleted bool   `json:"deleted"`
			Removed uint64 `json:"removed"`
			cli.WriteMeta
		}{false, removed, w})
	}
	c.PrintErrf("deleted %s; stack %q stays, because it holds the alarms of the pending jobs of %q\n",
		words.Plural(int(removed), "dead letter"), stack, queue)
	return nil
}

// warnOfDeletedAlarms prints a warning for each dead-letter stack that had delayed items before a
// transaction deleted it.
func warnOfDeletedAlarms(c *cobra.Command, before *stackLookup, names []string, write client.Meta) {
	for _, name := range names {
		queue, isDead := deadLetterQueue(name)
		stack := before.get(name)
		isLaterStack := stack.index >= write.Index // in a retry with --key
		if !isDead || stack.Delayed == 0 || isLaterStack {
			continue
		}
		c.PrintErrf("warning: deleting stack %q has deleted %s, so pending jobs of %q can expire "+
			"without a dead letter\n  `drystone stack delete` deletes only the dead letters.\n",
			name, words.Plural(int(stack.Delayed), "alarm"), queue)
	}
}
