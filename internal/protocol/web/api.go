package web

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/httpclient"
	"github.com/drystone-store/drystone/internal/protocol/faultlease"
)

// Config configures an API. The zero value serves requests that are addressed to loopback.
type Config struct {
	// Hosts are the names and addresses, besides loopback, that the node accepts in the Host header:
	// its listen and advertised addresses. Each may have a port or scheme.
	Hosts  []string
	Logger *slog.Logger // defaults to slog.Default()
	Routes func(*API)   // adds the application's own routes; may be nil

	// Metrics returns the Prometheus text for /metrics. If it is nil, that text is empty.
	Metrics func(tokenPrefix string) []byte
	// Resources adds the heap and the disk to a status, and returns when the continuous backup was
	// last up to date, or the zero time. It may be nil.
	Resources func(*api.Status) (backup time.Time)

	Faults     FaultInjector         // serves /v1/faults; if nil, those routes do not exist
	Supervisor faultlease.Supervisor // kills, pauses or starts a node's process; may be nil
	Others     http.RoundTripper     // sends requests to other nodes; defaults to httpclient.Direct

	// AllowPlain serves requests that come without TLS to a port from ListenTLS.
	AllowPlain bool
	// HasTokens makes PlainRequests count the requests that are served without a known token.
	HasTokens bool
	// RestrictMounted replaces the principal gateway.Trusted with Gateway.MountedPrincipal for
	// each request that another HTTP server has received. Even on loopback such a request may be a
	// stranger's, because a proxy need not add any header.
	RestrictMounted bool
	// AnyPeerAddress accepts any string as the peer address of a new member, not only host:port.
	AnyPeerAddress bool
	// TLSOnly sends requests to other nodes over TLS, whatever scheme they advertise.
	TLSOnly bool
	// Profiles serves the profiles of the whole process under /debug/pprof/.
	Profiles bool
}

// Handler serves one HTTP request. It must respond through one of the Exchange's Send methods, Fail
// or Writer, unless an Exchange method has returned false and so has already sent an error.
type Handler func(*Exchange)

// API is the http.Handler of a node.
type API struct {
	gateway *gateway.Gateway
	config  Config
	hosts   map[string]bool
	origins *http.CrossOriginProtection
	routes  router

	operations []*operation.Description // of all routes, but for the placeholders

	tasks        []Task
	documents    []func() []byte // generate the application's parts of /openapi.json
	formatStored StoredFormatter
	writeTimeout time.Duration // see defaultWriteTimeout

	authFailures  gateway.AuthFailures
	plainRequests atomic.Uint64
	collections   atomic.Int64              // see maxCollections
	profileSlot   chan struct{}             // full while a profile is taken or sent
	downloadedAt  atomic.Pointer[time.Time] // of the last backup that was sent completely
}

// These placeholder operations only specify the role that a caller needs. They are for routes that
// do not use the state machine, such as status and membership.
var (
	public  = &operation.Description{Role: operation.Anyone}
	monitor = &operation.Description{Role: operation.Monitor}
	admin   = &operation.Description{Role: operation.Admin}
)

// New returns the API of the node behind a gateway. It panics if an operation of a service has the
// name of a built-in route.
func New(g *gateway.Gateway, c Config) *API {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Others == nil {
		c.Others = httpclient.Direct.Transport
	}
	c.Others = httpclient.GuardToken(c.Others)
	a := &API{
		gateway: g, config: c, hosts: hostSet(c.Hosts), origins: http.NewCrossOriginProtection(),
		writeTimeout: defaultWriteTimeout,
	}
	a.addStatus()
	a.addSessions()
	a.addRequests()
	a.addMembers()
	a.addSettings()
	a.addEvents()
	a.addBackup()
	a.addFaults()
	a.addErrors()
	a.addOpenAPI()
	a.addPage()
	a.addService()
	if c.Routes != nil {
		c.Routes(a)
	}
	if c.Profiles {
		a.addProfiles()
	}
	return a
}

// Gateway returns the gateway behind the API.
func (a *API) Gateway() *gateway.Gateway { return a.gateway }

// Handle registers a handler for a method and a path pattern, as in "GET /v1/stacks/{name}". A
// segment such as {name} matches one percent-encoded segment, and a final {name...} matches the
// rest of the path. GET also serves HEAD. The handler runs only if the caller has the role op.Role
// and the cluster supports the operation; see gateway.Call.Precheck.
//
// Handle panics if the route exists. Call it before the first request.
func (a *API) Handle(route string, op *operation.Description, h Handler) *Route {
	method, pattern, _ := strings.Cut(route, " ")
	if op.Name != "" {
		a.operations = append(a.operations, op)
	}
	return a.routes.add(method, pattern, endpoint{op, h})
}

// Operations returns the named operations that the API serves, once for each of their routes.
func (a *API) Operations() []*operation.Description { return a.operations }

// Task is background work that a route needs. It returns soon after stop is closed.
type Task func(stop <-chan struct{})

// AddTask adds a task, which the server runs on a goroutine. Call it from Config.Routes.
func (a *API) AddTask(task Task) { a.tasks = append(a.tasks, task) }

// Tasks returns the tasks that the routes have added.
func (a *API) Tasks() []Task { return a.tasks }

// ServeHTTP serves one request.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := exchanges.Get().(*Exchange)
	x.api, x.w, x.r, x.path, x.conn = a, w, r, sentPath(r.URL), connOf(r.Context())
	a.gateway.InitCall(&x.Call, x.caller(), time.Now())
	route, params := a.routes.find(x.path, x.paramSpace[:0])
	x.params = params
	x.serve(route)
	if route != nil && route.Hot && x.Call.Reusable() {
		*x = Exchange{}
		exchanges.Put(x)
	}
}

// exchanges holds unused, zeroed values of Exchange.
var exchanges = sync.Pool{New: func() any { return new(Exchange) }}

// serve checks the request, and runs the route's handler. The route may be nil.
func (x *Exchange) serve(route *Route) {
	defer x.finish()
	w, r := x.w, x.r
	w.Header()["Cache-Control"] = noStore
	if route != nil {
		x.plainErrors = route.PlainErrors
		maps.Copy(w.Header(), route.Headers)
	}
	x.eventSource = route != nil && route.Events && isEventSource(r) && canDefer(r)
	if !x.checkTLS() || !x.checkOrigin() || !x.checkConnectionLimit() {
		return
	}
	if x.conn != nil && x.Call.Principal().Name != "" {
		x.conn.SetAuthenticated()
	}
	e, ok := route.endpoint(r.Method)
	x.Call.Operation = e.operation
	if !x.isAuthenticated() && (!ok || e.operation.RequiredRole() > operation.Anyone) {
		x.failUnauthenticated()
		return
	}
	if route == nil {
		x.Fail(x.noRoute())
		return
	}
	if !ok {
		w.Header()["Allow"] = route.allow
		x.Failf(gateway.CodeMethodNotAllowed, "The route %s does not support %s; it supports %s.",
			words.Quote(x.path), words.Quote(r.Method), route.allow[0])
		return
	}
	x.countPlain()
	x.readTimeout() // Precheck may wait. Begin reports an invalid header later.
	if x.Check(x.Call.Precheck(r.Context())) && x.checkWriteHeaders(route) {
		e.handler(x)
	}
	if x.publish {
		x.Call.Publish(x.objectName)
	}
}

// noRoute returns the error for a path that this node does not have.
func (x *Exchange) noRoute() *gateway.Error {
	if name, ok := strings.CutPrefix(x.path, "/v1/"); ok && name != "" {
		if e := x.api.gateway.CheckUnknownOperation(name); e != nil {
			return e
		}
	}
	e := gateway.Errorf(gateway.CodeNotFound, "There is no route %s.", words.Quote(x.path))
	if x.api.routes.takesName(x.path) {
		e.Detail += " Encode a slash within a name as %2F."
	}
	if x.api.gateway.Application().IsService() {
		e.Next = "Check the path. The service's operations are at " + x.operationPaths() + "."
	} else if strings.HasPrefix(x.path, "/v1/queues/") {
		e.Next = "A queue is a stack, so its routes begin with /v1/stacks/."
	}
	return e
}

// finish releases the request's resources. It also turns a panic in the handler into an error
// response, so that a bug in one request does not stop the node.
func (x *Exchange) finish() {
	x.Call.Finish()
	panicked := recover()
	if panicked == nil {
		return
	}
	if err, ok := panicked.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(panicked)
	}
	x.api.config.Logger.Error("a handler panicked", "request_id", x.Call.ID(), "method", x.r.Method,
		"path", x.path, "panic", fmt.Sprint(panicked), "stack", string(debug.Stack()))
	if x.responded { // abort, so that the client cannot take a partial response for a complete one
		panic(http.ErrAbortHandler)
	}
	x.Fail(x.Call.PanicError())
}
