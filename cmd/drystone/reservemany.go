package main

import (
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/cli"
)

// printBatch prints the result of a reserve with --count or several stacks.
func printBatch(c *cobra.Command, g *cli.Globals, r client.ReservedBatch) error {
	w := g.RecordWrite(c, r.Meta)
	if g.JSON {
		return printBatchJSON(c, r.Items, w)
	}
	return printReservedItems(c, r.Items)
}

// formatNoneWaiting returns the message that no value is waiting in any of the stacks. It is for a
// reserve with --count or with several stacks.
func formatNoneWaiting(stacks []string) string {
	var quoted []string
	for _, s := range stacks {
		quoted = append(quoted, strconv.Quote(s))
	}
	return fmt.Sprintf("no value is waiting in %s", words.List(quoted))
}

func printReservedItems(c *cobra.Command, items []client.ReservedItem) error {
	for _, item := range items {
		printLease(c, item.Stack, item.Lease, item.Deliveries, item.Job)
		if err := cli.PrintValues(c.OutOrStdout(), [][]byte{item.Value}); err != nil {
			return err
		}
	}
	return nil
}

func printBatchJSON(c *cobra.Command, items []client.ReservedItem, w cli.WriteMeta) error {
	type row struct {
		Stack        string `json:"stack"`
		NameEncoding string `json:"name_encoding,omitempty"`
		Lease        uint64 `json:"lease"`
		Value        string `json:"value"`
		Encoding     string `json:"encoding,omitempty"`
		Deliveries   uint64 `json:"deliveries"`
		Job          uint64 `json:"job,omitempty"`
		Unique       string `json:"unique,omitempty"`
	}
	rows := make([]row, len(items))
	for i, item := range items {
		name, nameEncoding := jsonName(item.Stack)
		texts, encoding := cli.JSONStrings([][]byte{item.Value})
		rows[i] = row{
			name, nameEncoding, item.Lease, texts[0], encoding, item.Deliveries, item.Job, item.Unique,
		}
	}
	return cli.PrintJSON(c.OutOrStdout(), struct {
		Items []row `json:"items"`
		Empty bool  `json:"empty"`
		cli.WriteMeta
	}{rows, len(rows) == 0, w})
}
