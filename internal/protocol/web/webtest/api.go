package webtest

import (
	"context"
	"io"
	"log/slog"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
	"github.com/drystone-store/drystone/internal/protocol/web"
)

// NewAPI returns the HTTP API of a fake node that runs the store. It serves any extra operations at
// /v1/NAME, as for a service. They run on the store, so they must encode store commands.
func NewAPI(s *Service, operations ...*operation.Description) *web.API {
	app := storeapi.Application
	app.Operations = operations
	return NewAPIWith(s, gateway.Config{Application: app, Version: "test"}, web.Config{})
}

// NewAPIWith is like NewAPI, but takes the configuration. It adds the store's routes, the profiles
// and /v1/faults. Log output is discarded unless c.Logger is set.
func NewAPIWith(s *Service, g gateway.Config, c web.Config) *web.API {
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if g.Freeze == nil {
		g.Freeze = func(context.Context) (io.WriterTo, error) { return strings.NewReader("backup"), nil }
	}
	c.Routes, c.Faults = storehttp.Routes, s
	c.Profiles = true
	a := web.New(gateway.New(s, g), c)
	a.Gateway().MachineCreated(s.Store)
	return a
}
