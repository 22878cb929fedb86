package dispatch

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// View is a frozen copy of the store, taken for a read whose reply was too large or too costly to
// build between two log entries. It keeps that state in memory. A View is not safe for concurrent
// use, but one goroutine may use it while another changes the store.
type View struct {
	x   Execution
	ctx statemachine.Context
}

// NewView returns a view of the keyspace at the moment of a read.
func NewView(x *Execution, ctx *statemachine.Context) *View {
	v := &View{ctx: statemachine.Context{
		Op: ctx.Op, LogTime: ctx.LogTime, Now: ctx.Now, Version: ctx.Version,
		Settings: ctx.Settings, ReadTime: ctx.ReadTime, ReadCalendar: ctx.ReadCalendar,
		ClockFloor: ctx.ClockFloor,
	}}
	v.x.Replace(x.Freeze(), false)
	v.x.Begin(&v.ctx)
	v.x.Scripts.Nonce = x.Scripts.Nonce
	return v
}

// Query answers any query except a ReadExec, without the usual limits on a read. It streams the
// elements of a reply, as for a Range, Find or Scan, by calling the function each, instead of
// collecting them in Reply.Values. If each returns false or stopped returns true, the query ends
// with a code other than OK.
func (v *View) Query(query []byte, each func([]byte) bool, stopped func() bool) Reply {
	scripts := v.x.Scripts
	v.x.Pages = execution.Pages{}
	r := v.attempt(query, each, stopped)
	if v.x.Pages.Large && redis.LimitOf(&r) != "" { // only in a script; see execution.Pages
		v.x.Scripts = scripts
		v.x.Pages.Cut = true
		r = v.attempt(query, each, stopped)
	}
	return r
}

func (v *View) attempt(query []byte, each func([]byte) bool, stopped func() bool) Reply {
	o := Operations.Read(query)
	a, err := o.Decode(query)
	if err != nil {
		return Reply{Code: execution.BadRequest}
	}
	v.x.Select(operation.DatabaseOf(query))
	// In a View, most reads ignore the limits that are set here. The limits bound only scripts, and
	// work or memory that can exceed the size of the stored data, such as a random sample with
	// repetitions.
	v.x.Cost, v.x.OutOfMemory = 0, false
	v.x.SetLimits(redis.ConfiguredLimits(&v.x, &v.ctx, 0))
	wasStopped := false
	v.x.Stream = &execution.Stream{Each: each, Stopped: func() bool {
		wasStopped = wasStopped || stopped()
		return wasStopped
	}}
	r := o.Do(&v.x, &v.ctx, a)
	if v.x.Rules.Refusals && redis.LimitOf(&r) == redis.StepsLimit && !wasStopped {
		return redis.Refuse(r, v.ctx.Settings, v.x.OutOfMemory)
	}
	return r
}
