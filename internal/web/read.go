package web

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/jsonvalue"
)

// Parameters are what comes after the ?, each at most once.
type Parameters struct {
	x      *Exchange
	values url.Values
	ok     bool
}

// Parameters parses what comes after the ?. A parameter that is not among known is refused: a
// spelling mistake would otherwise change what the request means, in silence.
func (x *Exchange) Parameters(known ...string) (Parameters, bool) {
	p := Parameters{x: x, ok: true}
	if x.r.URL.RawQuery == "" {
		return p, true
	}
	values, err := url.ParseQuery(x.r.URL.RawQuery)
	if err != nil {
		p.fail("The part after the ? is not encoded as it should be: %s.",
			quoted(x.r.URL.RawQuery))
		return p, false
	}
	names := make([]string, 0, len(values))
	for name := range values {
		names = append(names, name)
	}
	slices.Sort(names)
	for _, name := range names {
		switch {
		case !slices.Contains(known, name) && len(known) == 0:
			p.fail("This route has no parameters, and %s was given.", quoted(name))
		case !slices.Contains(known, name):
			has := strings.Join(known, ", ")
			if known[0] == inputParameter {
				has = inputParameter + " for the input, and " + strings.Join(known[1:], ", ")
			}
			p.fail("This route has no parameter %s; it has %s.", quoted(name), has)
		case len(values[name]) > 1:
			p.fail("The parameter %s is given %d times.", name, len(values[name]))
		}
		if !p.ok {
			return p, false
		}
	}
	p.values = values
	return p, true
}

func (p *Parameters) fail(format string, args ...any) {
	if p.ok {
		p.ok = false
		p.x.Fail(codeBadParameter, fmt.Sprintf(format, args...))
	}
}

// Text returns a parameter; "" when it was not given.
func (p *Parameters) Text(name string) string { return p.values.Get(name) }

// Number returns a whole number within bounds, or fallback when it was not given.
func (p *Parameters) Number(name string, fallback, least, most uint64) uint64 {
	if !p.values.Has(name) {
		return fallback
	}
	n, err := strconv.ParseUint(strings.TrimSpace(p.values.Get(name)), 10, 64)
	if err != nil || n < least || n > most {
		p.fail("The parameter %s is %s; it must be a whole number from %d to %d.", name,
			quoted(p.values.Get(name)), least, most)
	}
	return n
}

// Bool returns true, false, or fallback.
func (p *Parameters) Bool(name string, fallback bool) bool {
	if !p.values.Has(name) {
		return fallback
	}
	switch v := p.values.Get(name); word(v) {
	case "true", "1":
		return true
	case "false", "0":
		return false
	default:
		p.fail("The parameter %s is %s; it must be true or false.", name, quoted(v))
		return fallback
	}
}

// Ms returns a duration above 0, in milliseconds, or 0 when it was not given.
func (p *Parameters) Ms(name string) uint64 {
	if !p.values.Has(name) {
		return 0
	}
	d, ok := jsonvalue.ParseDuration(p.values.Get(name))
	if !ok || d <= 0 {
		p.fail("The parameter %s is %s; it must be above zero, in seconds or with a unit, as in 500ms.",
			name, quoted(p.values.Get(name)))
	}
	return uint64(max(1, d/time.Millisecond))
}

// readParameters are those of every read.
var readParameters = []string{"consistency", "max_stale", "min_index"}

// options reads how fresh a read must be.
func (p *Parameters) options() (o api.ReadOptions) {
	switch v := p.values.Get("consistency"); word(v) {
	case "stale":
		o.Consistency = api.Stale
	case "linearizable":
	default:
		if p.values.Has("consistency") {
			p.fail("The parameter consistency is %s; it must be linearizable or stale.", quoted(v))
		}
	}
	if p.values.Has("max_stale") {
		d, ok := jsonvalue.ParseDuration(p.values.Get("max_stale"))
		if !ok || d <= 0 {
			p.fail("The parameter max_stale is %s; it must be above zero, in seconds or with a unit, "+
				"as in 500ms. consistency=linearizable reads what is fresh.",
				quoted(p.values.Get("max_stale")))
		}
		o.MaxStaleMs = uint64(max(1, d/time.Millisecond))
	}
	o.MinIndex = p.Number("min_index", 0, 0, 1<<63)
	return o
}

// ReadParameters parses the parameters of a read: those of every read, and known.
func (x *Exchange) ReadParameters(known ...string) (Parameters, api.ReadOptions, bool) {
	p, ok := x.Parameters(append(known, readParameters...)...)
	if !ok {
		return p, api.ReadOptions{}, false
	}
	o := p.options()
	return p, o, p.ok
}

// Query answers a read. It has failed the exchange when it returns false.
func (x *Exchange) Query(q []byte, o api.ReadOptions) (api.ReadResult, bool) {
	if !x.Begin() {
		return api.ReadResult{}, false
	}
	res := x.queryWithinBudget(q, o)
	if res.Code != "" {
		x.failRead(res.Code, o)
		return res, false
	}
	x.setReadHeaders(res, o)
	return res, true
}

func (x *Exchange) setReadHeaders(res api.ReadResult, o api.ReadOptions) {
	h := x.w.Header()
	h["Drystone-Index"] = []string{strconv.FormatUint(res.Index, 10)}
	h["Drystone-Term"] = []string{strconv.FormatUint(res.Term, 10)}
	if o.Consistency == api.Stale {
		h["Drystone-Stale-Ms"] = []string{strconv.FormatUint(res.StaleMs, 10)}
	}
}

// failRead says why there is no answer. A node that has not come as far as the reader asked, and
// knows a leader or needs none, is not without a leader, whatever its reason to give up.
func (x *Exchange) failRead(code api.Code, o api.ReadOptions) {
	if code != api.CodeNoLeader {
		x.failRefused(code)
		return
	}
	s, ok := x.status()
	switch {
	case !ok:
		x.Fail(code, "")
	case s.Applied < o.MinIndex && (s.LeaderID != 0 || o.Consistency == api.Stale):
		x.failBehind(s, o.MinIndex)
	case o.Consistency == api.Stale && o.MaxStaleMs > 0:
		p := newProblem(code, fmt.Sprintf("Node %d has not been up to date with a leader for longer "+
			"than max_stale (%d ms). %s", s.NodeID, o.MaxStaleMs, leadership(s)))
		p.next = "Repeat it, or ask another node. Without max_stale it reads what this node has."
		x.fail(p)
	default:
		x.Fail(code, refusal(code, s))
	}
}

func (x *Exchange) failBehind(s api.Status, index uint64) {
	x.Fail(codeBehind, fmt.Sprintf("Node %d has applied up to index %d, and %d was asked for. %s",
		s.NodeID, s.Applied, index, leadership(s)))
}
