package model

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// Decision is what was decided. Nothing was where it is nil.
type Decision struct {
	Value []byte
	Index uint64 // of the entry that decided
}

// Do does the operation that has this argument. It returns what is decided afterwards, and the
// answer.
func (d *Decision) Do(argument any, ctx *Context) (*Decision, execution.Reply) {
	c, proposes := argument.(native.Decide)
	switch {
	case proposes && uint64(len(c.Value)) > ctx.Settings.MaxValueBytes:
		return d, execution.Reply{Code: execution.TooLarge}
	case d == nil && !proposes:
		return nil, execution.Reply{Code: execution.Undecided}
	}
	now := d
	if d == nil {
		now = &Decision{c.Value, ctx.Index}
	}
	return now, execution.Reply{Created: d == nil, Index: now.Index, Values: [][]byte{now.Value}}
}
