package web

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/budget"
	"github.com/drystone-store/drystone/internal/events"
	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// Exchange is one request and its reply.
type Exchange struct {
	api     *API
	w       http.ResponseWriter
	r       *http.Request
	arrived time.Time

	path   string   // as it was sent
	params []string // still encoded
	space  [3]string
	plain  bool // errors are one line of text: the seed's calls

	ctx     context.Context
	cancel  context.CancelFunc
	timeout time.Duration // that ctx began with

	key        string         // Idempotency-Key; "" for none
	session    api.Identity   // of a client session, or zero
	id         string         // names the request in replies; "" until asked for
	named      bool           // id is what the node called it: it can be asked for
	step       int            // of a transaction, that an error is about; 0: none
	about      string         // what to say when the session that is asked about is gone
	idempotent bool           // twice does no more than once, whatever its identity
	submitted  bool           // a write was handed to the service
	bodyEnded  bool           // nothing of the body is left to be read
	sent       bool           // the reply has begun
	applied    []string       // how far the node was when it was last asked, as a header's value
	claim      budget.Claim   // on the bytes of the body and of the reply
	bodyClaim  int64          // the part of claim that is for the body
	told       events.Request // to those who listen; without an Operation they hear nothing
}

// Request is the request as it came.
func (x *Exchange) Request() *http.Request { return x.r }

// Service is the node behind the front.
func (x *Exchange) Service() Service { return x.api.service }

// Writer is for replies that Send cannot give, such as streams.
func (x *Exchange) Writer() http.ResponseWriter {
	x.conclude()
	x.sent = true
	return x.w
}

// Header is the reply's header, before it is sent.
func (x *Exchange) Header() http.Header { return x.w.Header() }

// conclude does what goes before every reply.
func (x *Exchange) conclude() {
	x.drain()
	if x.api.drains() {
		x.w.Header()["Connection"] = headerClose
	}
}

// SendNothing answers 204.
func (x *Exchange) SendNothing() { x.sendNothing(http.StatusNoContent) }

// sendNothing answers with a status that goes without a body.
func (x *Exchange) sendNothing(status int) {
	x.conclude()
	x.sent = true
	x.w.WriteHeader(status)
}

var noSniff = []string{"nosniff"}

// ID names the request: its Idempotency-Key when it has one, or else what the node called it, or
// a name made here when it never reached the node.
func (x *Exchange) ID() string {
	if x.id == "" {
		x.id = newID()
	}
	return x.id
}

// frontPrefix begins the names that the front gives: the log has no request of such a name.
const frontPrefix = "front-"

func newID() string { return frontPrefix + strconv.FormatUint(rand.Uint64(), 36) }

// MaxNameBytes bounds the name of a thing.
const MaxNameBytes = 512

// Name returns the i-th parameter of the route's pattern, decoded, as the name of a thing: 1 to
// 512 bytes of UTF-8. It has failed the exchange when it returns false.
func (x *Exchange) Name(i int) (string, bool) {
	name, err := url.PathUnescape(x.params[i])
	if err != nil {
		x.Fail(codeBadName, "The path is not percent-encoded as it should be: "+
			quoted(x.params[i])+".")
		return "", false
	}
	return name, x.checkName(name)
}

// failID says that the path does not name something as it should, which is no name one may choose.
func (x *Exchange) failID(detail string) {
	p := newProblem(codeBadName, detail)
	p.next = "Mend the path."
	x.fail(p)
}

func (x *Exchange) checkName(name string) bool {
	switch {
	case name == "":
		x.Fail(codeBadName, "The name is empty.")
	case len(name) > MaxNameBytes:
		x.Fail(codeBadName, fmt.Sprintf("The name has %d bytes; %d is the most.", len(name),
			MaxNameBytes))
	case !utf8.ValidString(name):
		x.Fail(codeBadName, "The name is not UTF-8: "+strconv.QuoteToASCII(name)+". As Latin-1 it "+
			"would be "+quoted(fromLatin1(name))+": send that in UTF-8.")
	default:
		return true
	}
	return false
}

// Timeouts, CONTRACT-given. The slack is for the way back to the client, so that the answer is
// there by its deadline.
const (
	defaultTimeout = 10 * time.Second
	maxTimeout     = 60 * time.Second
	timeoutSlack   = 50 * time.Millisecond
)

// Begin reads what all calls share, the deadline; it has failed the exchange when it returns
// false. Write and Query call it.
//
// That the client seems to have left ends nothing: one that has said all it had to say may close
// its half of the connection and still wait for the answer, which looks the same. What must end
// with the client looks at Request().Context() besides.
func (x *Exchange) Begin() bool {
	if x.ctx != nil {
		return true
	}
	timeout, ok := x.askedTimeout()
	if !ok {
		x.Fail(codeBadTimeout, fmt.Sprintf("Drystone-Timeout is %s; it must be above zero and at "+
			"most 60s, in seconds or with a unit, as in 10, 2.5s, 500ms.",
			quoted(strings.Join(x.r.Header["Drystone-Timeout"], ", "))))
		return false
	}
	x.timeout = timeout
	ctx := x.r.Context()
	if ctx.Value(callerKey{}) == nil {
		ctx = context.WithoutCancel(ctx)
	}
	x.ctx, x.cancel = context.WithDeadline(ctx, x.arrived.Add(timeout))
	return true
}

type callerKey struct{}

// WithCaller is for the context of a request from this process. When it is cancelled the caller has
// left for certain, and the request ends.
func WithCaller(ctx context.Context) context.Context {
	return context.WithValue(ctx, callerKey{}, true)
}

// askedTimeout is how long after its arrival the request is to be answered, less the way back.
// False: the client asks for something else than a timeout within bounds.
func (x *Exchange) askedTimeout() (time.Duration, bool) {
	timeout := defaultTimeout
	if values := x.r.Header["Drystone-Timeout"]; len(values) > 0 {
		d, ok := jsonvalue.ParseDuration(values[0])
		if !ok || len(values) > 1 || d <= 0 || d > maxTimeout {
			return 0, false
		}
		timeout = d
	}
	return timeout - min(timeoutSlack, timeout/10), true
}

// beginAgain gives an exchange that waited, as it had asked to, its time anew.
func (x *Exchange) beginAgain() {
	x.cancel()
	x.ctx, x.cancel = context.WithTimeout(context.WithoutCancel(x.r.Context()), x.timeout)
}

// quoted makes anything a client sent fit for a sentence, and bounds it.
func quoted(s string) string {
	const longest = 200
	if len(s) > longest {
		cut := longest
		for cut > longest-utf8.UTFMax && !utf8.RuneStart(s[cut]) {
			cut--
		}
		return strconv.Quote(s[:cut]) + "…"
	}
	return strconv.Quote(s)
}

// Facts to put into a sentence must come at once or not at all.
const factsTimeout = 200 * time.Millisecond

// status asks the node for its own view, also when the exchange's deadline has passed.
func (x *Exchange) status() (api.Status, bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(x.r.Context()), factsTimeout)
	defer cancel()
	s, err := x.api.service.Status(ctx, 0)
	if err != nil {
		return s, false
	}
	x.applied = []string{strconv.FormatUint(s.Applied, 10)}
	return s, true
}
