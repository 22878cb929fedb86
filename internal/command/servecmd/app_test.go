package servecmd

import (
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/storehttp"
)

var app = &cli.App{
	Name: "drystone", Version: "test", API: storeapi.Application, Routes: storehttp.Routes,
}
