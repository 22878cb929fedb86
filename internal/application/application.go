// Package application is what package drystone shows of an application to packages of this module
// that test it, and to nobody else.
package application

import (
	"reflect"
	"time"

	"github.com/drystone-store/drystone/internal/statemachine"
)

// Began is the date at which log time begins in tests.
var Began = time.UnixMilli(1_800_000_000_000).UTC()

// Application is one without its types.
type Application struct {
	Name       string
	Operations []Operation // in the order of their declaration
	New        func() Copy // with an empty state
	Untimed    func() Copy // the same, whose timer does nothing; nil: there is no timer
	Since      int         // the first version that it knows
	Version    int         // the last one
	Program    []byte      // the command that tells the log of this release, as from node 1
}

// Operation is one of an application.
type Operation struct {
	Name    string
	Read    bool
	Waits   bool // its callers may have to
	In, Out reflect.Type
	Encode  func(in any) []byte // the command or query; in points to an In
	// Result reads a reply: a pointer to an Out, or the error that the operation returned.
	Result func(reply []byte) (out any, refused error)
}

// Copy is one copy of the state.
type Copy interface {
	statemachine.Machine
	statemachine.Waiter
	statemachine.Timed
	State() any // a pointer to it
	// Differ returns where two copies of the state differ, as in ".Jobs[3].Due"; false: they are
	// equal.
	Differ(other Copy) (path string, yes bool)
}

// Of returns what an *drystone.App[S] consists of. Package drystone sets it.
var Of func(app any) *Application
