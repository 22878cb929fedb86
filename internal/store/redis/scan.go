package redis

import (
	"strings"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// Scan asks for names of all types, in sorted order. Reply.Values has the names that match.
// Reply.Next is the name at which the next Scan begins, or "" at the end.
type Scan struct {
	NoFields
	Prefix string
	From   string // the first name to look at
	// Cursor is a SCAN cursor, which selects the first name to look at if From is empty. If the
	// cursor's name no longer exists, the scan restarts from the beginning.
	Cursor         uint64
	Pattern        []byte // see matchGlob
	Strings, Lists bool   // return strings, lists, or, if both are set, names of all types
	Count          uint64 // the minimum number of names to look at; 0 means all
}

// Record encodes or decodes the operation's arguments.
func (c *Scan) Record(r *codec.Record) {
	r.String(&c.Prefix)
	r.String(&c.From)
	r.Uvarint(&c.Cursor)
	r.Bytes(&c.Pattern)
	r.Bool(&c.Strings)
	r.Bool(&c.Lists)
	r.Uvarint(&c.Count)
}

// Names returns the prefix of the names that the scan may read.
func (c *Scan) Names() []string { return []string{c.Prefix} }

// Narrow limits the scan to the names with a prefix.
func (c *Scan) Narrow(prefix string) { c.Prefix = operation.Narrow(c.Prefix, prefix) }

func (c *Scan) wants(t keyspace.Type) bool {
	class := t.Class()
	return t != 0 &&
		(c.Strings && c.Lists || c.Strings && class == "string" || c.Lists && class == "list")
}

// ScanType is a Scan that returns only the names of one Type. It ignores Strings and Lists.
type ScanType struct {
	Scan
	Type keyspace.Type
}

// Record encodes or decodes the operation's arguments.
func (c *ScanType) Record(r *codec.Record) {
	c.Scan.Record(r)
	r.Byte((*byte)(&c.Type))
}

func scan(x *Execution, _ *statemachine.Context, q Scan) Reply { return scanFor(x, q, q.wants) }

func scanType(x *Execution, _ *statemachine.Context, q ScanType) Reply {
	return scanFor(x, q.Scan, func(t keyspace.Type) bool { return t != 0 && t == q.Type })
}

func scanFor(x *Execution, q Scan, wants func(keyspace.Type) bool) (r Reply) {
	visit := func(cost int) bool {
		return x.ChargeWork(execution.Cost, cost) && x.ChargeWork(execution.Steps, VisitSteps)
	}
	prefix := q.Prefix
	if literal := literalPrefix(q.Pattern); strings.HasPrefix(literal, prefix) {
		prefix = literal
	}
	if q.From == "" && q.Cursor != 0 {
		var ok bool
		if q.From, ok = x.NameOfCursor(q.Cursor, prefix, visit); !ok {
			return Reply{Code: execution.TooCostly}
		}
	}
	seen := uint64(0)
	for n := range x.Names(prefix, q.From) {
		seen++
		if seen > q.Count && q.Count > 0 && x.MayBeginPage(n.Name) {
			r.Next = n.Name
			break
		}
		matches, steps := matchGlob(q.Pattern, n.Name, maxMatchSteps)
		if !visit(keyspace.TouchCost + len(n.Name) + steps) {
			return Reply{Code: execution.TooCostly}
		}
		if matches && wants(n.Type) && !x.Emit(&r, n.Name) {
			return Reply{Code: execution.ResultsTooLarge}
		}
	}
	return r
}

// Count asks how many names with a prefix exist (Reply.Size). Without a prefix, Reply.Reserved is
// how many of them have a deadline.
type Count struct {
	NoFields
	Prefix string
}

// Record encodes or decodes the operation's arguments.
func (c *Count) Record(r *codec.Record) { r.String(&c.Prefix) }

// Names returns the prefix of the names that are counted.
func (c *Count) Names() []string { return []string{c.Prefix} }

// Narrow limits the count to the names with a prefix.
func (c *Count) Narrow(prefix string) { c.Prefix = operation.Narrow(c.Prefix, prefix) }

func countNames(x *Execution, _ *statemachine.Context, q Count) (r Reply) {
	if q.Prefix == "" {
		r.Reserved = uint64(x.Volatile())
		if !x.Expired(x.Due()) || x.Rules.CountsWithoutScan {
			return countUnexpired(x, r)
		}
	}
	for n := range x.Names(q.Prefix, "") {
		if !x.ChargeWork(execution.Cost, keyspace.TouchCost+len(n.Name)) {
			return Reply{Code: execution.TooCostly}
		}
		if n.Type != 0 {
			r.Size++
		}
	}
	return r
}

// countUnexpired sets Reply.Size to the number of live names. It starts from the keyspace's total,
// so it visits only the names that have expired but are not yet removed.
func countUnexpired(x *Execution, r Reply) Reply {
	_, count := x.Count()
	for cost, filled := range x.Overdue() {
		if !x.ChargeWork(execution.Cost, cost) {
			return Reply{Code: execution.TooCostly}
		}
		if filled {
			count--
		}
	}
	r.Size = uint64(count)
	return r
}
