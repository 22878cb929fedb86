package web

import (
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// Parameters holds the query parameters of a request. Its methods send an error response for the
// first invalid parameter, so a handler can read all parameters and then check OK once.
type Parameters struct {
	x      *Exchange
	values url.Values
	failed bool
}

// Parameters parses the query string. It refuses a parameter that is given twice or is not among
// known, because a misspelled one would silently change what the request means.
func (x *Exchange) Parameters(known ...string) (Parameters, bool) {
	p := Parameters{x: x}
	if x.r.URL.RawQuery == "" {
		return p, true
	}
	var err error
	if p.values, err = url.ParseQuery(x.r.URL.RawQuery); err != nil {
		p.Failf("The query string has an invalid encoding: %s.", words.Quote(x.r.URL.RawQuery))
	}
	for _, name := range slices.Sorted(maps.Keys(p.values)) {
		switch {
		case x.taken != "" && name == x.taken && len(p.values[name]) == 1:
		case len(known) == 0:
			p.Failf("Unknown parameter %s; this route has no parameters.", words.Quote(name))
		case !slices.Contains(known, name):
			valid := strings.Join(known, ", ")
			if known[0] == inputParameter {
				valid = inputParameter + " for the input, and " + strings.Join(known[1:], ", ")
			}
			p.Failf("Unknown parameter %s; this route accepts %s.", words.Quote(name), valid)
		case len(p.values[name]) > 1:
			p.Failf("The parameter %s is given %d times.", name, len(p.values[name]))
		}
	}
	return p, p.OK()
}

// TakeParameter returns one query parameter before the others are parsed. A later call of
// Parameters accepts that parameter in addition to its known ones. A handler may take only one
// parameter.
func (x *Exchange) TakeParameter(name string) (value string, found bool) {
	values := x.r.URL.Query()
	x.taken = name
	return values.Get(name), values.Has(name)
}

func (x *Exchange) noParameters() bool {
	_, ok := x.Parameters()
	return ok
}

// readParameters are the query parameters that every read accepts.
var readParameters = []string{"consistency", "max_stale", "min_index"}

// ReadParameters is like Parameters for a read. It also accepts the parameters that every read has,
// and sets Call.Options from them.
func (x *Exchange) ReadParameters(known ...string) (Parameters, bool) {
	if x.r.URL.RawQuery == "" {
		return Parameters{x: x}, true
	}
	p, ok := x.Parameters(slices.Concat(known, readParameters)...)
	if ok {
		x.Call.Options = p.readOptions()
	}
	return p, p.OK()
}

// OK reports whether all parameters so far were valid.
func (p *Parameters) OK() bool { return !p.failed }

// Failf sends the error response for an invalid parameter, unless one was sent already.
func (p *Parameters) Failf(format string, args ...any) {
	if !p.failed {
		p.failed = true
		p.x.Failf(gateway.CodeBadParameter, format, args...)
	}
}

// Has reports whether a parameter was given.
func (p *Parameters) Has(name string) bool { return p.values.Has(name) }

// Text returns a parameter, or "" if it was not given.
func (p *Parameters) Text(name string) string { return p.values.Get(name) }

// Number returns a parameter as an integer from minimum to maximum, or fallback if it is absent.
func (p *Parameters) Number(name string, fallback, minimum, maximum uint64) uint64 {
	if !p.Has(name) {
		return fallback
	}
	n, err := strconv.ParseUint(strings.TrimSpace(p.Text(name)), 10, 64)
	if err != nil || n < minimum || n > maximum {
		p.Failf("The parameter %s is %s; it must be an integer from %d to %d.", name,
			words.Quote(p.Text(name)), minimum, maximum)
	}
	return n
}

// Bool returns a parameter as a boolean, or fallback if it is absent.
func (p *Parameters) Bool(name string, fallback bool) bool {
	if !p.Has(name) {
		return fallback
	}
	switch words.Keyword(p.Text(name)) {
	case "true", "1":
		return true
	case "false", "0":
		return false
	}
	p.Failf("The parameter %s is %s; it must be true or false.", name, words.Quote(p.Text(name)))
	return fallback
}

// Ms parses a parameter as a positive duration and returns it in milliseconds, or 0 if it is
// absent.
func (p *Parameters) Ms(name string) uint64 { return p.duration(name, "") }

// duration is like Ms, but appends hint to the error message for an invalid value.
func (p *Parameters) duration(name, hint string) uint64 {
	if !p.Has(name) {
		return 0
	}
	d, ok := jsonvalue.ParseDuration(p.Text(name))
	if !ok || d <= 0 {
		p.Failf("The parameter %s is %s; it must be a positive duration, such as 500ms or 30 "+
			"(seconds).%s", name, words.Quote(p.Text(name)), hint)
	}
	return uint64(max(1, d/time.Millisecond))
}

// readOptions parses consistency, max_stale and min_index, which set how fresh a read must be.
func (p *Parameters) readOptions() (o api.ReadOptions) {
	switch v := p.Text("consistency"); {
	case words.Keyword(v) == "stale":
		o.Consistency = api.Stale
	case words.Keyword(v) != "linearizable" && p.Has("consistency"):
		p.Failf("The parameter consistency is %s; it must be linearizable or stale.", words.Quote(v))
	}
	o.MaxStaleMs = p.duration("max_stale", " For the latest state, use consistency=linearizable.")
	o.MinIndex = p.Number("min_index", 0, 0, gateway.MaxIndex)
	return o
}
