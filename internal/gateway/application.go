package gateway

import (
	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// Application describes what a node runs, the store or a service, to the gateway, the protocols and
// the command line. Any field may be zero.
type Application struct {
	// Name is the name of a service's binary. It replaces "drystone" in the commands that errors
	// suggest.
	Name string

	// Operations are the operations of a service, which take and return JSON. Each has a route at
	// /v1/NAME and a subcommand.
	Operations []*operation.Description
	// Settings are the operations that the framework adds to a service, such as holding upgrades.
	// They work like Operations, but get no generated subcommand.
	Settings []*operation.Description

	Errors     Table  // added to the built-in error table
	ErrorsNote string // a paragraph for the introduction of the error table

	// FormatCommand returns a short description of a command, for events.
	FormatCommand func(command []byte) string
	// Status returns a service's part of the node's status. It must not block.
	Status func() api.Application
	// InNewerRelease is called for an operation, or an input field, that this release does not have.
	// It returns a refusal if a newer release on another node has it, and nil otherwise. To ask about
	// the operation itself, pass "" as field.
	InNewerRelease func(name, field string, ask operation.Ask) *operation.Refusal
}

// IsService reports whether the application is a service built with package drystone, rather than
// the store.
func (a *Application) IsService() bool { return len(a.Operations) > 0 }

// Operation returns the service's operation with a name, or nil.
func (a *Application) Operation(name string) *operation.Description {
	for _, op := range a.Operations {
		if op.Name == name {
			return op
		}
	}
	return nil
}

// renameCommands rewrites the shell commands that a message suggests, such as `drystone status`, to
// use the name of the service's binary.
func (a *Application) renameCommands(message string) string {
	if a.Name == "" {
		return message
	}
	return words.OfProgram(a.Name, message)
}
