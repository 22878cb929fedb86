package torture

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/proof/torture/history"
)

// Each name set has a Redis hash, set, sorted set and stream. They exist under the same names in
// two databases, so that the check notices a write that reaches the wrong database.
var (
	databases = []int{0, 9}
	// collectionOps has one row for each type of collection: first the read of its whole content, and
	// then its writes.
	collectionOps = [][]string{
		{history.HGetAll, history.HIncrBy, history.HIncrBy, history.HDel},
		{history.SMembers, history.SAdd, history.SAdd, history.SRem},
		{history.ZRange, history.ZIncrBy, history.ZIncrBy, history.ZPopMin},
		{history.XRange, history.XAdd, history.XAdd},
	}
)

func (s set) collection(of, database int) history.Args {
	name := fmt.Sprintf("%c%d-%d", "hmzx"[of], s.group, s.number)
	return history.Args{Collection: name, Database: database}
}

func (s set) collectionReads() (all []history.Op) {
	for _, database := range databases {
		for of, ops := range collectionOps {
			all = append(all, history.Op{Op: ops[0], Args: s.collection(of, database), RESP: true})
		}
	}
	return all
}

func (c *loadClient) collectionStep(in set, number int) history.Step {
	of := c.random.IntN(len(collectionOps))
	s := history.Step{
		Do:   collectionOps[of][c.random.IntN(len(collectionOps[of]))],
		Args: in.collection(of, databases[c.random.IntN(len(databases))]),
	}
	if c.random.IntN(25) == 0 {
		s.Do = history.Unlink
	}
	switch s.Do {
	case history.HIncrBy, history.ZIncrBy:
		s.By = 1 + c.random.Int64N(9)
		fallthrough
	case history.HDel, history.SAdd, history.SRem:
		s.Value = fmt.Sprint("m", c.random.IntN(3))
	case history.XAdd:
		s.Value = c.value(number)
	}
	return s
}

// drawForCollection draws an operation on a collection. It always uses the Redis protocol. Clients
// that otherwise use HTTP send such operations too, so that several clients share each collection.
func (c *loadClient) drawForCollection(in set) history.Op {
	step := c.collectionStep(in, 0)
	op := history.Op{Client: c.id, Op: step.Do, Args: step.Args, RESP: true}
	if op.Op == history.ZPopMin && c.random.IntN(2) == 0 {
		op.Args.WaitMs = c.shortMs() / 2
	}
	if op.Writes() && c.random.IntN(10) < 6 {
		op.Key = fmt.Sprintf("k%d-%d", c.id, c.made)
	}
	return op
}

func collectionCommand(do string, a *history.Args) []string {
	command, by := []string{do, a.Collection}, strconv.FormatInt(a.By, 10)
	switch do {
	case history.HIncrBy:
		return append(command, a.Value, by)
	case history.ZIncrBy:
		return append(command, by, a.Value)
	case history.HDel, history.SAdd, history.SRem:
		return append(command, a.Value)
	case history.ZRange:
		return append(command, "0", "-1", "WITHSCORES")
	case history.XAdd:
		return append(command, "1-*", "v", a.Value)
	case history.XRange:
		return append(command, "-", "+")
	}
	if a.WaitMs > 0 {
		return []string{"BZPOPMIN", a.Collection, fmt.Sprint(float64(a.WaitMs) / 1000)}
	}
	return command
}

func collectionResult(do string, reply respclient.Reply) history.Result {
	values := flatten(reply)
	switch do {
	case history.SMembers:
		slices.Sort(values)
	case history.HGetAll:
		values = slices.Concat(slices.SortedFunc(slices.Chunk(values, 2), slices.Compare)...)
	}
	return history.Result{Values: values}
}

func flatten(reply respclient.Reply) (all []string) {
	if reply.Kind != '*' {
		return reply.Texts()
	}
	for _, element := range reply.Elements {
		all = append(all, flatten(element)...)
	}
	return all
}

// selecting returns a SELECT command if the operation's database is not *selected, and then updates
// *selected. Otherwise it returns nil.
func selecting(selected *int, a *history.Args) [][]string {
	if *selected == a.Database {
		return nil
	}
	*selected = a.Database
	return [][]string{{"SELECT", strconv.Itoa(a.Database)}}
}
