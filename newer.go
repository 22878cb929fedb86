package drystone

import (
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/codec"
	op "github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// A node with an old release may be asked for what came with the next one. The other nodes have
// told the log what they know, so it can say that the request is none of the caller's mistakes.

// newer names the members that have a newer program with an operation that this one lacks, or with
// a field of its input; "": none has.
func (m *machine[S]) newer(members []uint64, query []byte) []byte {
	d := codec.NewDecoder(query)
	operation, field := d.String(), d.String()
	asked := func(has string) bool { return field == "" || strings.EqualFold(has, inJSON+field) }
	have := slices.DeleteFunc(slices.Clone(members), func(node uint64) bool {
		p := m.Members.Told[node]
		return p.Version < m.app.version() || !slices.ContainsFunc(p.Operations[operation], asked)
	})
	if len(have) == 0 {
		return nil
	}
	return []byte(words.Nodes(have))
}

// newer is a web.Newer.
func newer(operation, field string, ask op.Ask) *op.Refusal {
	query := codec.AppendString(codec.AppendString([]byte{asksNewer}, operation), field)
	have := ask(query)
	if len(have) == 0 {
		return nil
	}
	lacks := "the operation " + operation
	if field != "" {
		lacks = "the field " + field + " of " + operation
	}
	refused := *errNeedsUpgrade
	refused.Detail = "This node runs an older program, which lacks " + lacks + ". A newer one runs " +
		"on " + string(have) + "."
	return readRefusal(refuse(&refused))
}
