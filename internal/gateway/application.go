package gateway

import (
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// Application describes the program that a node runs: the built-in store, or a user's service. The
// gateway, the protocol servers and the command line read it. Any field may be zero.
type Application struct {
	// Name is the name of a service's binary. It replaces "drystone" in the commands that errors
	// suggest.
	Name string

	// Operations are the operations of a service, which take and return JSON. Each has a route at
	// /v1/NAME and a subcommand.
	Operations []*operation.Description
	// Settings are the administrative operations that the framework adds to a service, such as the
	// one that puts upgrades on hold. They work like Operations, but get no generated subcommand.
	Settings []*operation.Description

	// HasRawCommands is true for a drystone.Log, whose operations pass any bytes to the program's loop.
	// They bypass the program's own authentication and validation, and a command at which the loop
	// fails stops every node.
	HasRawCommands bool

	// CountsMemory is true if the reported size of the data (data_bytes) approximates the memory that
	// the data occupies, as it does in the store.
	CountsMemory bool

	Errors     Table  // added to the built-in error table
	ErrorsNote string // a paragraph for the introduction of the error table

	// FormatCommand returns a short description of an encoded command, to show in /v1/events.
	FormatCommand func(command []byte) string
	// Status returns a service's part of the node's status. It must not block.
	Status func() api.Application
	// InNewerRelease is called when a request names an operation or input field that this release
	// lacks. If another node runs a newer release that has it, InNewerRelease returns the error for
	// the client; otherwise it returns nil. field is "" if the operation itself is unknown.
	InNewerRelease func(name, field string, ask operation.Ask) *operation.Refusal
}

// IsService reports whether the application is a service built with package drystone, rather than
// the store.
func (a *Application) IsService() bool { return len(a.Operations) > 0 }

// ShownSettings returns the settings as clients see them. It omits the script limits for a service,
// because only the store has such limits.
func (a *Application) ShownSettings(s api.Settings) api.Settings {
	if a.IsService() {
		return s.WithoutScriptLimits()
	}
	return s.WithScriptLimits()
}

// Operation returns the service's operation with the given name, or nil.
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
	return words.OfProgram(a.Name, message, a.OperationNames()...)
}

// OperationNames returns the names of a service's operations.
func (a *Application) OperationNames() []string {
	names := make([]string, len(a.Operations))
	for i, op := range a.Operations {
		names[i] = op.Name
	}
	return names
}

// DataName returns the name under which backups record the application: a service's Name, "log" for
// a drystone.Log, or "drystone" for the store.
func (a *Application) DataName() string {
	switch {
	case a.Name != "":
		return a.Name
	case a.IsService():
		return "log"
	}
	return "drystone"
}
