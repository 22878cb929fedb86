package main

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/command/cli"
)

func newStackItems(g *cli.Globals) *cobra.Command {
	var r itemRange
	var end delimiter
	c := &cobra.Command{
		Use:   "items STACK",
		Short: "Print the values of a stack's items without removing them",
		Long: `Print a stack's values from top to bottom without removing them.

The values show one moment, even if the stack changes meanwhile. A long listing
is first copied to TMPDIR.`,
		Example: `  drystone stack items jobs --limit 10
  drystone stack items jobs -0 | drystone push copy -0 --bottom`,
		Args: cli.ExactArgs("STACK"),
		RunE: func(c *cobra.Command, args []string) error {
			r.stack = args[0]
			r.needsSize = g.JSON
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				return r.list(ctx, cl, func(p client.ListedItems) error {
					return printItems(c, g, p, end.byte())
				})
			})
		},
	}
	end.add(c, "end each value with NUL instead of a newline, for push -0 or xargs -0")
	c.Flags().Uint64Var(&r.offset, "offset", 0, "skip the top `N` items")
	c.Flags().Uint64Var(&r.limit, "limit", 0, "print at most `N` items (default all)")
	cli.ZeroMeansDefault(c.Flags(), "limit")
	return c
}

// itemRange is the part of a stack to print.
type itemRange struct {
	stack         string
	offset, limit uint64 // limit 0 means no limit
	needsSize     bool   // each page must have the size of the whole stack
}

// list passes the values that the range has at one moment to visit, in pages. A push or a pop
// between two requests would shift the offsets, so a range that exceeds one reply is read from an
// export.
func (r itemRange) list(
	ctx context.Context, cl *client.Client, visit func(client.ListedItems) error,
) error {
	limit := min(cmp.Or(r.limit, itemsPage), itemsPage)
	page, err := cl.Items(ctx, r.stack, r.offset, limit, client.ReadOptions{})
	if err != nil {
		return err
	}
	count := uint64(len(page.Values))
	if count == r.limit && count > 0 || r.offset+count >= page.Size {
		return visit(page)
	}
	snapshot := newItemSnapshot(r)
	defer snapshot.close()
	err = snapshot.load(ctx, cl)
	if errors.Is(err, &client.Error{Code: "bad_parameter"}) ||
		errors.Is(err, &client.Error{Code: "overload"}) {
		return r.listByOffsets(ctx, cl, visit)
	}
	if err != nil {
		return err
	}
	return snapshot.eachPage(visit)
}

// listByOffsets is like list, for a node that is busy with other exports, or is of release 0.15 and
// cannot export only the waiting items. It returns an error if the stack has changed between two
// pages.
func (r itemRange) listByOffsets(
	ctx context.Context, cl *client.Client, visit func(client.ListedItems) error,
) error {
	shown, err := r.read(ctx, cl, visit)
	if err != nil || !r.changed(ctx, cl, shown) {
		return err
	}
	return cli.Errorf("the stack changed while it was read, so values may be missing or duplicated").
		WithNext("Discard the output. List it again once the nodes are upgraded and other exports " +
			"have ended, or stop the stack's producers and workers first.")
}

// itemPass summarizes one pass over the pages of a range.
type itemPass struct {
	digest   [sha256.Size]byte // the hash of all values that were read
	resized  bool              // the size of the stack differed between pages
	oneState bool              // all pages reflect the same log index
}

// read passes each page of the range to visit.
func (r itemRange) read(
	ctx context.Context, cl *client.Client, visit func(client.ListedItems) error,
) (itemPass, error) {
	pass, hash := itemPass{oneState: true}, sha256.New()
	var first client.ListedItems
	for done := uint64(0); r.limit == 0 || done < r.limit; {
		limit := uint64(itemsPage)
		if r.limit > 0 {
			limit = min(limit, r.limit-done)
		}
		page, err := cl.Items(ctx, r.stack, r.offset+done, limit, client.ReadOptions{})
		if err == nil {
			err = visit(page)
		}
		if err != nil {
			return pass, err
		}
		if done == 0 {
			first.Index, first.Size = page.Index, page.Size
		}
		pass.resized = pass.resized || page.Size != first.Size
		pass.oneState = pass.oneState && page.Index == first.Index
		for _, value := range page.Values {
			fmt.Fprintf(hash, "%d:%s", len(value), value)
		}
		if done += uint64(len(page.Values)); len(page.Values) == 0 || r.offset+done >= page.Size {
			break
		}
	}
	hash.Sum(pass.digest[:0])
	return pass, nil
}

// changed reports whether the stack may have changed while its pages were read and printed. shown
// summarizes that pass. If the pages reported different sizes, the stack has changed. If they all
// had the same log index, it has not. Otherwise changed reads the range again and compares the
// digests, because a busy queue can keep its size, and any write in the cluster advances the index.
func (r itemRange) changed(ctx context.Context, cl *client.Client, shown itemPass) bool {
	if shown.resized || shown.oneState {
		return shown.resized
	}
	again, err := r.read(ctx, cl, func(client.ListedItems) error { return nil })
	return err != nil || again.digest != shown.digest
}

func printItems(c *cobra.Command, g *cli.Globals, r client.ListedItems, end byte) error {
	if !g.JSON {
		return cli.PrintEnded(c.OutOrStdout(), r.Values, end)
	}
	texts, encoding := cli.JSONStrings(r.Values)
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Values   []string `json:"values"`
		Encoding string   `json:"encoding,omitempty"`
		Size     uint64   `json:"size"`
		Index    uint64   `json:"index"`
	}{texts, encoding, r.Size, r.Index})
}
