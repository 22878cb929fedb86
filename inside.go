package drystone

import (
	"time"

	"github.com/drystone-store/drystone/internal/application"
)

// Package drystonetest sees an application without its types.

func init() {
	application.Of = func(app any) *application.Application {
		return app.(interface {
			inside() *application.Application
		}).inside()
	}
}

func (a *App[S]) inside() *application.Application {
	a.mustSave()
	tested := *a
	tested.reckless = true
	shown := &application.Application{
		Name: a.name, New: func() application.Copy { return tested.machine() },
		Since:   a.since,
		Program: a.program(1).command(), Version: a.version(),
	}
	if a.timer != nil {
		untimed := tested
		untimed.timer = func(*S, *Context) time.Duration { return 0 }
		shown.Untimed = func() application.Copy { return untimed.machine() }
	}
	for _, o := range a.operations {
		shown.Operations = append(shown.Operations, application.Operation{
			Name: o.name, Read: o.read, In: o.in, Out: o.out, Waits: o.ready != nil,
			Encode: o.encode, Result: o.result,
		})
	}
	return shown
}

// State returns a pointer to the state.
func (m *machine[S]) State() any { return m.state }

// Differ returns where the state differs from that of another machine of the same application.
func (m *machine[S]) Differ(other application.Copy) (path string, yes bool) {
	if m.app.unfit == nil {
		return m.app.state.Differ(m.state, other.State())
	}
	hash := m.app.hash // nobody else can compare
	return "", hash != nil && hash(m.state) != hash(other.State().(*S))
}
