package webtest

import (
	"log/slog"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store/storeapi"
	"github.com/drystone-store/drystone/internal/store/storehttp"
	"github.com/drystone-store/drystone/internal/web"
)

// NewAPI returns the HTTP API of a node that runs the store. Any operations are added as those of a
// service; their commands must be the store's.
func NewAPI(s *Service, operations ...*operation.Description) *web.API {
	app := storeapi.Application
	app.Operations = operations
	return NewAPIWith(s, gateway.Config{Application: app, Version: "test"}, web.Config{})
}

// NewAPIWith is like NewAPI with the given configuration. It adds the routes of the store and of
// fault injection, and discards the log unless there is a Logger.
func NewAPIWith(s *Service, g gateway.Config, c web.Config) *web.API {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	c.Routes, c.Faults = storehttp.Routes, s
	a := web.New(gateway.New(s, g), c)
	a.Gateway().MachineCreated(s.Store)
	return a
}
