// Package apitest tests the HTTP API over real connections, on the fake node of package webtest. It
// checks every exchange against openapi.json. The tests of web and storehttp use it.
package apitest

import (
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/sockets"
	"github.com/drystone-store/drystone/internal/protocol/storeapi"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

// Server serves the HTTP API of a fake node on a loopback port.
type Server struct {
	T        testing.TB
	Service  *webtest.Service
	Peers    *Peers
	API      *web.API
	Contract *Contract // checks every exchange against openapi.json
	Address  string
	Conns    *gateway.Connections
	Log      *warningtest.Log
	Client   *http.Client

	Descriptors atomic.Int64 // the limit on open files, from which Conns derives its limit
}

// Application is the application that the tests run.
var Application = &storeapi.Application

// Start starts a server, which stops when the test ends. hosts are further host names that it
// accepts.
func Start(t *testing.T, hosts ...string) *Server {
	t.Helper()
	return StartWith(t, gateway.Config{}, hosts...)
}

// StartWith is like Start, with a configuration for the gateway.
func StartWith(t *testing.T, c gateway.Config, hosts ...string) *Server {
	t.Helper()
	f := &Server{T: t, Service: webtest.New(), Log: &warningtest.Log{}, Peers: NewPeers()}
	log := f.Log.Logger()
	c.Application, c.Version = *Application, "test"
	f.API = webtest.NewAPIWith(f.Service, c, web.Config{
		Hosts: hosts, Logger: log, Others: f.Peers, Supervisor: supervisor{},
	})
	f.Descriptors.Store(int64(sockets.Descriptors()))
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	f.Address = listener.Addr().String()
	f.Contract = newContract(f.API)
	f.Conns = gateway.NewConnections(func() int {
		return int(f.Descriptors.Load())
	}, log)
	server := web.NewServer(f.Contract, f.API.IsHot, log)
	done := make(chan struct{})
	go func() {
		server.Serve(web.Listen(listener, f.Conns))
		close(done)
	}()
	transport := &http.Transport{}
	f.Client = &http.Client{Transport: transport}
	t.Cleanup(func() {
		transport.CloseIdleConnections()
		server.Close()
		<-done
		if broken := f.Contract.end(); broken != "" {
			t.Errorf("not as openapi.json has it:\n%s", broken)
		}
	})
	return f
}

// Handle adds a route whose operation counts as a write, and exempts it from the check against
// openapi.json.
func (f *Server) Handle(route string, h web.Handler) {
	f.Contract.Skip(route)
	f.API.Handle(route, &operation.Description{}, h)
}
