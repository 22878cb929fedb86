package main

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/native"
)

func newTxnCommand(g *cli.Globals) *cobra.Command {
	return &cobra.Command{
		Use:   "txn TRANSACTION",
		Short: "Run several operations as one atomic transaction",
		Long: `Run a transaction, given as a JSON object. If all conditions in "if" hold, the
steps in "then" run; otherwise the steps in "else" run. If any step fails, none
is applied. If TRANSACTION is "-", it is read from standard input.

Each step names its operation in "do", and has the same fields and defaults as
that operation's HTTP request; see /openapi.json on any node. For example, a
list step returns at most 100 names unless it sets "limit". Each step's result
is printed in the same format as by the corresponding command.

For bytes that are not UTF-8, write a step's values in base64 with
"encoding":"base64", and its names with "name_encoding":"base64".`,
		Example: `  drystone txn '{
    "if":   [{"key":"lock","exists":false}],
    "then": [{"do":"put","key":"lock","value":"me"},
             {"do":"pop","stack":"jobs"}]
  }'`,
		Args: cli.ExactArgs("TRANSACTION"),
		RunE: func(c *cobra.Command, args []string) error {
			text, branches, err := readTxn(g, c, args[0])
			if err != nil {
				return err
			}
			return g.Call(c, func(ctx context.Context, cl *client.Client) error {
				var meta client.Meta
				var out struct {
					Succeeded bool              `json:"succeeded"`
					Results   []json.RawMessage `json:"results"`
				}
				o := client.CallOptions{WriteOptions: g.Write(), Meta: &meta}
				deleted := slices.Concat(deletedStacks(branches.Then[:]), deletedStacks(branches.Else[:]))
				before := lookUpStacks(ctx, cl, deleted, client.ReadOptions{})
				defer before.cancel()
				if err := cl.With(o).Write(ctx, "txn", jsonvalue.Verbatim(text), &out); err != nil {
					return withPosition(err, text)
				}
				w := g.RecordWrite(c, meta)
				steps := branches.Then[:]
				if !out.Succeeded {
					steps = branches.Else[:]
				}
				warnOfDeletedLimits(c, before, deletedStacks(steps), meta)
				warnOfDeletedAlarms(c, before, deletedStacks(steps), meta)
				if g.JSON {
					return cli.PrintJSON(c.OutOrStdout(), struct {
						Succeeded bool              `json:"succeeded"`
						Results   []json.RawMessage `json:"results"`
						cli.WriteMeta
					}{out.Succeeded, out.Results, w})
				}
				if !out.Succeeded {
					c.PrintErrln(`a condition is false, so the "else" branch ran`)
				}
				for i, result := range out.Results[:min(len(steps), len(out.Results))] {
					if err := steps[i].print(c, result); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

// txnSteps holds the parts of a transaction that are needed to print its results. The decoder
// skips the steps that do not fit into the arrays, and the cluster refuses such a transaction.
type txnSteps struct{ Then, Else [native.MaxSteps]txnStep }

type txnStep struct {
	Do, Stack, Unique, Group string
	Uniques                  []string
	NameEncoding             string `json:"name_encoding"`
}

// stackName returns the name of the step's stack, or "" if it has none.
func (s txnStep) stackName() string {
	if name, err := base64.StdEncoding.DecodeString(s.Stack); err == nil && s.NameEncoding != "" {
		return string(name)
	}
	return s.Stack
}

// deletedStacks returns the stacks that steps delete without setting their limit afterwards.
func deletedStacks(steps []txnStep) []string {
	deleted := map[string]bool{}
	for _, s := range steps {
		if s.Stack != "" && (s.Do == "delete" || s.Do == "deleteStack") {
			deleted[s.stackName()] = true
		} else if s.Do == "limit" {
			delete(deleted, s.stackName())
		}
	}
	return slices.Sorted(maps.Keys(deleted))
}

// readTxn reads a transaction, and checks that it is valid JSON. The cluster validates the rest.
func readTxn(g *cli.Globals, c *cobra.Command, arg string) (
	text json.RawMessage, steps txnSteps, err error,
) {
	if text, err = g.Text(c, arg); err != nil {
		return nil, steps, err
	}
	var syntax *json.SyntaxError
	switch {
	case !errors.As(json.Unmarshal(text, &steps), &syntax):
	case len(bytes.TrimSpace(text)) == 0:
		err = cli.Usagef("the transaction is empty")
	default:
		f := cli.Usagef("the transaction is not valid JSON: %v, at %s", syntax,
			formatPosition(text, int(syntax.Offset)-1))
		if arg != "-" {
			f.Next = "In a shell, put the transaction in single quotes."
		}
		err = f
	}
	return text, steps, err
}

var byteOffset = regexp.MustCompile(`Invalid JSON at byte (\d+):`)

// withPosition replaces the byte offset in a node's error about text by a line and a column.
func withPosition(err error, text []byte) error {
	e, ok := errors.AsType[*client.Error](err)
	if !ok {
		return err
	}
	if match := byteOffset.FindStringSubmatch(e.Detail); match != nil {
		position, _ := strconv.Atoi(match[1]) // it counts from 1
		e.Detail = strings.Replace(e.Detail, "byte "+match[1], formatPosition(text, position-1), 1)
	}
	return err
}

// formatPosition returns the line and the column of the byte at an offset, counted in characters
// from 1. Unlike the offset, they do not depend on the encoding or the byte-order mark of a file.
func formatPosition(text []byte, offset int) string {
	before := text[:min(max(offset, 0), len(text))]
	line := bytes.Count(before, []byte("\n")) + 1
	lineStart := bytes.LastIndexByte(before, '\n') + 1
	return fmt.Sprintf("line %d, column %d", line, utf8.RuneCount(before[lineStart:])+1)
}

// print prints a step's reply in the format of the corresponding command.
func (s txnStep) print(c *cobra.Command, reply json.RawMessage) error {
	var r client.Result
	var has struct {
		Values, Revision, Size, Cancelled json.RawMessage

		Duplicates []struct{ Position, Job uint64 }
	}
	if err := errors.Join(json.Unmarshal(reply, &r), json.Unmarshal(reply, &has)); err != nil {
		return err
	}
	s.Stack = s.stackName()
	if r.Lease > 0 {
		printLease(c, s.Stack, r.Lease, r.Deliveries, r.Job)
	}
	if r.Duplicate {
		reportDuplicate(c, s.Stack, s.Unique, r.Job)
	}
	for _, d := range has.Duplicates {
		if d.Position < uint64(len(s.Uniques)) {
			c.PrintErrf("duplicate: job %d of stack %q has the name %q, so that value was left out\n",
				d.Job, s.Stack, s.Uniques[d.Position])
		}
	}
	if r.Freed {
		reportFreed(c, s.Stack, s.Unique)
	}
	if r.Left > 0 && s.Group != "" {
		c.PrintErrf("%d jobs of group %q in stack %q remain; a new cancel deletes more\n", r.Left,
			s.Group, s.Stack)
	} else if r.Left > 0 {
		printDeadLeft(c, s.Stack, r.Left)
	}
	if r.DeadBlocked {
		c.PrintErrf("warning: the value will be delivered again, because %q cannot be a stack: the name "+
			"is too long, or belongs to another type\n", s.Stack+".dead")
	}
	err := printReservedItems(c, r.Items)
	for i := 0; i < len(r.DelayedItems) && err == nil; i++ {
		err = printDelayed(c, false, &r.DelayedItems[i])
	}
	for i := 0; i < len(r.DeadItems) && err == nil; i++ {
		err = printDead(c, false, &r.DeadItems[i])
	}
	if r.Queues != nil {
		err = printQueues(c, false, r.Queues)
	}
	if err != nil {
		return err
	}
	var lines [][]byte
	switch {
	case s.Do == "pause" || s.Do == "resume":
		reportPause(c, s.Stack, s.Do == "pause")
	case s.Do == "limit":
		return printLimit(c, r.Limit)
	case s.Do == "groups":
		return printGroups(c, false, r.Groups)
	case s.Do == "cancel" && s.Group != "":
		lines = [][]byte{fmt.Append(nil, r.Removed)}
	case r.State != "":
		return printJob(c, false, client.History{
			Job: r.Job, State: r.State, Deliveries: r.Deliveries, Error: r.Error,
		})
	case len(r.IDs) > 0:
		lines = formatIDs(r.IDs)
	case has.Cancelled != nil:
		lines = [][]byte{has.Cancelled}
	case r.Empty && s.Stack == "":
		c.PrintErrln("the stacks are empty, paused or at their limits")
	case r.Empty && s.Do == "reserve": // a read could not find out which: later steps may change it
		c.PrintErrf("stack %q is empty, paused or at its limit\n", s.Stack)
	case r.Empty:
		c.PrintErrf("stack %q is empty\n", s.Stack)
	case r.Value != nil:
		lines = [][]byte{r.Value}
	case has.Values != nil:
		lines = r.Values
	case has.Revision != nil:
		lines = [][]byte{[]byte(r.Revision)}
	case has.Size != nil && !strings.HasPrefix(s.Do, "create"):
		lines = [][]byte{has.Size}
	}
	for _, k := range r.Keys {
		lines = append(lines, []byte(cell(c, k.Key)))
	}
	for _, k := range r.Stacks {
		lines = append(lines, []byte(cell(c, k.Name)))
	}
	return cli.PrintValues(c.OutOrStdout(), lines)
}
