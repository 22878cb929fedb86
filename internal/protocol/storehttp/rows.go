package storehttp

import (
	"strconv"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// rowFormat appends the fields of a row that come after its name and value.
type rowFormat func(dst []byte, row *execution.Row, a *response) []byte

// appendRows appends the rows of a page. If named, each object begins with the row's name.
func appendRows(dst []byte, a *response, named bool, format rowFormat) []byte {
	dst = append(dst, '[')
	for i, row := range a.reply.Rows() {
		inBase64 := !utf8.ValidString(row.Name) || webjson.NeedsBase64(row.Value)
		if dst = append(dst, ","[:min(i, 1)]...); named {
			dst = webjson.AppendValue(append(dst, `{"name":`...), row.Name, inBase64, a.out)
		} else {
			dst = strconv.AppendUint(append(dst, `{"lease":`...), row.Number, 10)
		}
		dst = format(webjson.AppendValue(append(dst, `,"value":`...), row.Value, inBase64, a.out), &row, a)
		if inBase64 {
			dst = append(dst, webjson.Base64Field...)
		}
		dst = append(dst, '}')
	}
	return append(dst, ']')
}

func formatLease(dst []byte, row *execution.Row, a *response) []byte {
	return appendExpiry(webjson.AppendNumber(dst, `,"deliveries":`, row.Deliveries), row, a)
}

func formatDecision(dst []byte, row *execution.Row, _ *response) []byte {
	return webjson.AppendNumber(dst, `,"index":`, row.Number)
}

func formatBrowsed(dst []byte, row *execution.Row, a *response) []byte {
	dst = webjson.AppendNumber(dst, `,"size":`, row.Size)
	switch a.reply.Page.Of {
	case keyspace.Stack:
		dst = webjson.AppendNumber(dst, `,"reserved":`, row.Reserved)
		dst = webjson.AppendNumber(dst, `,"dead":`, row.Dead)
	case keyspace.Key:
		dst = appendQuotedRevision(append(dst, `,"revision":`...), row.Number)
	default:
		dst = formatDecision(dst, row, a)
	}
	return appendExpiry(dst, row, a)
}

// appendExpiry counts from the leader's clock if the read has it, because log time stands still in
// an idle cluster.
func appendExpiry(dst []byte, row *execution.Row, a *response) []byte {
	if row.Expires == 0 {
		return dst
	}
	now := min(row.Expires, max(a.logTime, a.reply.Page.LogTime))
	return webjson.AppendNumber(dst, `,"expires_in_ms":`, row.Expires-now)
}

func appendCounts(dst []byte, a *response) []byte {
	p := a.reply.Page
	dst = webjson.AppendNumber(dst, `{"stacks":`, p.Stacks)
	dst = webjson.AppendNumber(dst, `,"keys":`, p.Keys)
	return append(webjson.AppendNumber(dst, `,"decisions":`, p.Decisions), '}')
}
