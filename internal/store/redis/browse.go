package redis

import (
	"encoding/binary"
	"strconv"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
)

const (
	kindListObjects  execution.Kind = 107
	kindReadObject   execution.Kind = 108
	kindDeleteObject execution.Kind = 109
)

// Routed holds the operations that have an HTTP route but no Redis command. The web page uses them
// to show objects of every type in every database, as Redis clients see them.
var Routed = SinceVersion(api.DatabasesSince,
	operation.Read(byte(kindListObjects)|execution.RedisBit, listObjects,
		ListObjects{native.ListStacks{Limit: PageRows}}, withRedisTraits(operation.Description{
			Name: "listObjects", Route: "GET /v1/objects", Type: "key",
			Summary: "List the names of all types in a Redis database",
			Doc200:  "One page, sorted bytewise by name.",
			Reply:   []string{"objects", "databases", "next"},
		})),
	operation.Read(byte(kindReadObject)|execution.RedisBit, readObject,
		ReadObject{Limit: PageRows}, withRedisTraits(operation.Description{
			Name: "readObject", Route: "GET /v1/objects/{name}", Type: "key",
			Summary: "Preview the content of a name of any type",
			Doc200:  "Its type, its size and one page of its members.",
			Reply:   []string{"type", "size", "members"},
		})),
	operation.Write(byte(kindDeleteObject)|execution.RedisBit, deleteObject,
		DeleteObject{}, withRedisTraits(operation.Description{
			Name: "deleteObject", Route: "DELETE /v1/objects/{name}", Type: "key",
			Summary:     "Delete a name of any type but a decision",
			Doc200:      "The name was deleted.",
			Reply:       []string{"deleted"},
			LookupReply: []string{"deleted", "index"},
			Frees:       true,
		})),
)

// Bounds of ListObjects and ReadObject.
const (
	PageRows           = 100  // the default and the maximum of Limit
	MemberPreviewBytes = 4096 // the maximum length of each member and each value in a preview

	maxSkippedNames = 10_000 // a page ends early after skipping this many empty or expired names
)

func limitField(limit *uint64) operation.Field {
	return operation.Field{Name: "limit", In: operation.Query, Value: limit, Least: 1, Most: PageRows,
		About: "The maximum number of results."}
}

func pageRows(limit uint64) int { return int(min(max(limit, 1), PageRows)) }

// ListObjects asks for a page of names. The Number of each row is its keyspace.Type. Reply.Size is
// a bit set of the databases that hold a name with the prefix.
type ListObjects struct{ native.ListStacks }

// Fields returns the parameters of the operation's HTTP route.
func (q *ListObjects) Fields() []operation.Field {
	fields := q.ListStacks.Fields()
	fields[len(fields)-1] = limitField(&q.Limit)
	return fields
}

func listObjects(x *Execution, _ *statemachine.Context, q ListObjects) Reply {
	p := &execution.Page{LogTime: x.Now}
	skipped := 0
	last := ""
	r := Reply{Page: p, Size: databasesWith(x, q.Prefix)}
	for n := range x.Names(q.Prefix, q.After+"\x00") {
		if len(p.Rows) == pageRows(q.Limit) || skipped == maxSkippedNames {
			r.Next = last
			break
		}
		if last = n.Name; n.Type == 0 {
			skipped++
			continue
		}
		o := x.Find(n.Name)
		p.Rows = append(p.Rows, execution.Row{
			Name: n.Name, Size: o.Size, Number: uint64(o.Type), Expires: x.LogTimeOf(o.Expires),
		})
	}
	return r
}

func databasesWith(x *Execution, prefix string) (set uint64) {
	defer x.Select(x.Database())
	for database := range operation.Databases {
		x.Select(database)
		for range x.Names(prefix, "") {
			set |= 1 << database
			break
		}
	}
	return set
}

// ReadObject asks for the type of a name (Page.Of), its size, and its members from Offset on.
// Depending on the type, a row's Name and Value hold a field and its value, a member and its score,
// a stream entry's ID and its fields, or an item's index and the item. The row of a string has only
// a Value. A row's Number is 1 if the row is truncated.
type ReadObject struct {
	Name          string
	Offset, Limit uint64
}

// Record encodes or decodes the operation's arguments.
func (q *ReadObject) Record(r *codec.Record) {
	r.String(&q.Name)
	r.Uvarint(&q.Offset)
	r.Uvarint(&q.Limit)
}

// Fields returns the parameters of the operation's HTTP route.
func (q *ReadObject) Fields() []operation.Field {
	return append(onlyName(&q.Name), limitField(&q.Limit), operation.Field{
		Name: "offset", In: operation.Query, Value: &q.Offset, About: "How many members to skip.",
	})
}

func readObject(x *Execution, _ *statemachine.Context, q ReadObject) Reply {
	o := LookUp(x, q.Name)
	p, offset := &execution.Page{Of: o.Type}, int(min(q.Offset, o.Size))
	add := func(member, value string) bool {
		p.Rows = append(p.Rows, previewMember(member, value))
		return len(p.Rows) < pageRows(q.Limit)
	}
	switch {
	case o.Type == 0:
		return Reply{Code: execution.NoSuchKey}
	case o.Type == keyspace.Stack:
		o.List.Walk(keyspace.Top, uint64(offset))(func(item string) bool {
			return add(strconv.Itoa(offset+len(p.Rows)), item)
		})
	case o.Type.IsDict():
		d := x.Dict(o.Type, q.Name)
		d.From(offset)(func(member, value string) bool {
			return add(formatMember(o.Type, member, value))
		})
	case q.Offset == 0:
		add("", string(beginning(o.Value)))
	}
	return Reply{Size: o.Size, Page: p}
}

// beginning returns at most the first MemberPreviewBytes+1 bytes of text. The extra byte lets the
// caller detect that the text is too long for a preview.
func beginning[T string | []byte](text T) T { return text[:min(len(text), MemberPreviewBytes+1)] }

func previewMember(member, value string) (row execution.Row) {
	cut := func(text string) []byte {
		return native.CutPreview([]byte(beginning(text)), MemberPreviewBytes)
	}
	if max(len(member), len(value)) > MemberPreviewBytes {
		row.Number = 1
	}
	row.Name, row.Value = string(cut(member)), cut(value)
	return row
}

// formatMember converts a stored member and its value to a human-readable form.
func formatMember(of keyspace.Type, member, value string) (string, string) {
	switch of {
	case keyspace.SortedSet:
		return member, FormatScore(DecodeScore(value))
	case keyspace.Stream:
		return string(StreamIDOf(member).Text()), previewEntry(value)
	}
	return member, value
}

// previewEntry formats the beginning of a stream's entry as "field=value, field=value".
func previewEntry(encoded string) string {
	number := func() int {
		n, width := binary.Uvarint([]byte(encoded[:min(len(encoded), binary.MaxVarintLen32)]))
		encoded = encoded[width:]
		return min(int(n), len(encoded))
	}
	var text []byte
	for i, count := 0, number(); i < count && len(text) <= MemberPreviewBytes; i++ {
		if i > 0 {
			text = append(text, [...]string{", ", "="}[i%2]...)
		}
		length := number()
		text, encoded = append(text, beginning(encoded[:length])...), encoded[length:]
	}
	return string(text)
}

// DeleteObject deletes a name. Unlike DEL, it also ends the limit, pause and kept names of a stack.
type DeleteObject struct{ Describe }

func deleteObject(x *Execution, ctx *statemachine.Context, c DeleteObject) Reply {
	r := deleteOne(x, ctx, native.DeleteKey{Key: c.Name})
	if emptied, found := x.Stack(c.Name); found && r.Code == execution.OK {
		x.DeleteStack(emptied)
	}
	return r
}
