package application

import (
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
)

// These helpers declare an application as package drystone does, which this package cannot import.

type none *struct{}

func write[S, In, Out any](a *App, name string, do func(*S, Context, In) (Out, error)) *Operation {
	o, err := NewOperation[In, Out](name, false)
	if err != nil {
		panic(err)
	}
	o.Refuse = func(err error) *operation.Refusal {
		return &operation.Refusal{Own: true, Detail: err.Error()}
	}
	o.Do = func(s any, ctx Context, in any) (any, *operation.Refusal) {
		out, err := do(s.(*S), ctx, *in.(*In))
		if err != nil {
			return nil, o.Refuse(err)
		}
		return &out, nil
	}
	a.Operations = append(a.Operations, o)
	return o
}

func read[S, In, Out any](a *App, name string, do func(*S, Context, In) (Out, error)) {
	write(a, name, do).Read = true
}

func setTimer[S any](a *App, timer func(*S, Context) time.Duration) {
	a.Timer = func(s any, ctx Context) time.Duration { return timer(s.(*S), ctx) }
}

// addUpgrade declares the next version, with a migration.
func addUpgrade[S any](a *App, change func(*S, Context)) {
	a.Upgrades = append(a.Upgrades, Upgrade{a.Version() + 1, func(s any, ctx Context) {
		change(s.(*S), ctx)
	}})
}

// addVersion declares the next version, without a migration.
func addVersion(a *App) { a.Upgrades = append(a.Upgrades, Upgrade{Version: a.Version() + 1}) }
