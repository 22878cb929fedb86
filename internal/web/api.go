// Package web is the HTTP front of a node: it gives every request its identity and deadline,
// carries it to the log or to a read, and puts what became of it into words. It knows no
// application: each adds its routes, and what is said of them (Config.Routes).
//
// Every error is an RFC 9457 problem with a code of one table (problems.go, docs/errors.md). The
// body of a write's reply is a function of what the log decided and of nothing else, so a repeat
// under the same Idempotency-Key gets the first reply byte for byte, from any node.
package web

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/events"
	"github.com/drystone-store/drystone/internal/faults"
	"github.com/drystone-store/drystone/internal/httpclient"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/watch"
)

// Service is what the front needs of a node. ctx carries the deadline, by which each method
// returns.
type Service interface {
	// Do carries a request to the log, and returns what became of it and the id by which it can
	// be asked for later ("" when it never got one).
	Do(ctx context.Context, r api.Request) (api.Result, string)
	// DoOffered is Do for a command that may have to wait until the machine offers what it is for.
	// ctx has no deadline: w says how long the wait may be, and each step beside it. What waited in
	// vain, and has no identity, is not applied, with CodeMustWait.
	DoOffered(ctx context.Context, r api.Request, w api.Wait) (api.Result, string)
	// QueryWhenReady is Query for a read that blocks until the machine is ready for it.
	QueryWhenReady(ctx context.Context, q []byte, o api.ReadOptions, w api.Wait) api.ReadResult
	// Query answers a read.
	Query(ctx context.Context, q []byte, o api.ReadOptions) api.ReadResult
	// Status waits until the node has applied an index; 0 does not wait.
	Status(ctx context.Context, applied uint64) (api.Status, error)
}

// Config is what a front is made with. The zero value serves loopback only.
type Config struct {
	// Hosts are the names and addresses, with or without a port or scheme, that the node is
	// reached by besides loopback: those it listens on and those it advertises.
	Hosts   []string
	Logger  *slog.Logger // nil: slog.Default()
	Version string       // reported by a Service that names none
	Routes  func(*API)   // adds those of the application; nil: it has none
	Events  *events.Hub  // what the node tells; nil: nothing, and the others are not asked

	// Budget bounds the bodies and replies in flight; nil: DefaultBudgetBytes of its own.
	Budget *budget.Budget
	// MemoryLow reports whether the node's heap has no room for more large values; nil: it always has.
	MemoryLow func() bool
	// Changes has the changes of the node's store, for watchers; nil: no key ever changes.
	Changes *watch.Hub

	// Process does something to the process of a node, one of api.ProcessActions. nil: nobody can.
	Process faults.ProcessFunc
	Others  http.RoundTripper // asks other nodes of the cluster; nil: over TCP
}

// Handler answers one exchange. It must answer: by Send, by Fail, through Writer, or by calling
// something that has already done so when it returned false.
type Handler func(*Exchange)

// API is the front. It is an http.Handler.
type API struct {
	service  Service
	config   Config
	hosts    map[string]bool
	origins  *http.CrossOriginProtection
	routes   router
	manual   manual
	program  string                  // see Program
	told     Told                    // nil: the application tells nothing later
	calls    []operation.Description // in the order in which they were added
	upgraded func() api.Application  // nil: the application has no versions
	executed atomic.Bool             // see Exchange.hasExecuted
	newer    Newer                   // nil: all nodes have the same program
	maxValue atomic.Uint64           // max_value_bytes as last seen; 0: not yet
	draining context.Context         // done once the node shuts down
	drain    context.CancelFunc

	clusterVersion atomic.Uint64 // as last seen

	replyPatience, versionPatience time.Duration
}

var _ http.Handler = (*API)(nil)

// New returns a front with the routes that every node has, and those of the application. s may be
// nil if nothing is asked but what the front says of itself, as by Explain.
func New(s Service, c Config) *API {
	if c.Logger == nil {
		c.Logger = slog.Default()
	}
	if c.Others == nil {
		c.Others = httpclient.Direct.Transport
	}
	if c.Budget == nil {
		c.Budget = budget.New(DefaultBudgetBytes)
	}
	if c.Changes == nil {
		c.Changes = watch.NewHub(c.Budget)
	}
	a := &API{
		service: s, config: c, hosts: hostSet(c.Hosts), origins: http.NewCrossOriginProtection(),
		replyPatience: replyPatience, versionPatience: versionPatience,
	}
	a.draining, a.drain = context.WithCancel(context.Background())
	a.addStatus()
	a.addSessions()
	a.addRequests()
	a.addMembers()
	a.addSettings()
	a.addEvents()
	a.addFaults()
	a.addErrors()
	a.addOpenAPI()
	a.addPage()
	if c.Routes != nil {
		c.Routes(a)
	}
	return a
}

// Handle registers a route. pattern begins with a slash; a segment {…} stands for one name,
// percent-encoded in the path, and {…...} at the end for all the rest. GET also answers HEAD.
// It panics on a pattern that is taken. Register before the first request.
func (a *API) Handle(method, pattern string, h Handler) { a.routes.add(method, pattern, h) }

// HandleLine is Handle for a route whose errors are one line of text. begin is called before all
// that answers, also with an error, and may set headers.
func (a *API) HandleLine(method, pattern string, begin, h Handler) {
	a.routes.add(method, pattern, h).line = begin
}

// Drain makes /readyz say that the node is shutting down, so that nothing new is sent to it, and
// has every reply end its connection, so that none is kept that is about to be closed. Requests
// whose body is still on its way are refused.
func (a *API) Drain() { a.drain() }

func (a *API) drains() bool { return a.draining.Err() != nil }

// ServeHTTP answers one request.
func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	x := &Exchange{api: a, w: w, r: r, arrived: time.Now(), path: sentPath(r.URL)}
	x.claim = a.config.Budget.Claim()
	defer x.end()
	w.Header()["Cache-Control"] = noStore
	n, params := a.routes.find(x.path, x.space[:0])
	x.params = params
	if n != nil && n.line != nil {
		x.plain = true
		n.line(x)
	}
	if !a.admit(x) || x.crowded() {
		return
	}
	if n == nil && x.failNewerOperation() {
		return
	}
	if n == nil {
		detail := "There is no route " + quoted(x.path) + "."
		if a.routes.takesName(x.path) {
			detail += " A slash inside of a name is written %2F."
		}
		p := newProblem(codeNotFound, detail)
		if len(a.calls) > 0 {
			p.next = "Check the path. The operations are at " + a.operationPaths(x) + "."
		}
		x.fail(p)
		return
	}
	h := n.methods[r.Method]
	if h == nil && r.Method == http.MethodHead {
		h = n.methods[http.MethodGet]
	}
	if h == nil {
		w.Header()["Allow"] = n.allow
		x.Fail(codeMethodNotAllowed, fmt.Sprintf("%s is not for %s; this route has %s.",
			quoted(r.Method), quoted(x.path), n.allow[0]))
		return
	}
	if !x.checkWriteHeaders(n) {
		return
	}
	h(x)
	x.tell()
}

// end releases what an exchange holds, and turns a panic of a handler into a reply: one request's
// mistake must not end the node.
func (x *Exchange) end() {
	x.claim.Release()
	if x.cancel != nil {
		x.cancel()
	}
	fault := recover()
	if fault == nil {
		return
	}
	if err, ok := fault.(error); ok && errors.Is(err, http.ErrAbortHandler) {
		panic(fault)
	}
	x.api.config.Logger.Error("a handler panicked", "request_id", x.ID(), "method", x.r.Method,
		"path", x.path, "panic", fmt.Sprint(fault), "stack", string(debug.Stack()))
	switch {
	case x.sent: // a half reply must not look like a whole one
		panic(http.ErrAbortHandler)
	case x.submitted:
		x.failUnknown("The server met a fault after it had sent the request to the log.")
	default:
		x.Fail(codeInternal, "The server met a fault before it had sent anything to the log.")
	}
}

// Limits of the server, against clients that are slow or send without end. The deadline of a
// request bounds its body; see readBody.
const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	maxHeaderBytes    = 64 << 10
	vanishedTimeout   = 30 * time.Second // of a client that acknowledges nothing
)

// NewServer returns a server for a front, with its limits set. The caller listens and serves; with
// a Listener, what is no request is told so in a problem, too.
func NewServer(h http.Handler, log *slog.Logger) *http.Server {
	if log == nil {
		log = slog.Default()
	}
	return &http.Server{
		Handler:           handled(h),
		ConnContext:       withConn,
		ConnState:         onState,
		ReadHeaderTimeout: readHeaderTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(log.Handler(), slog.LevelWarn),
		// OPTIONS * is a request like any other: a 404 in our words.
		DisableGeneralOptionsHandler: true,
	}
}
