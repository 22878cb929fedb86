package operation

import "strings"

// Field describes one input of an operation, for HTTP requests, the command line and openapi.json.
type Field struct {
	Name  string
	In    Place
	Value any    // points to where the parsed value is stored; see the supported types below
	About string // description for openapi.json and --help

	// Least and Most are the minimum and maximum of a numeric field; Most is 0 if there is no
	// maximum. A larger number in a request body is reduced to Most, unless Strict is set. A larger
	// query parameter is rejected.
	Least, Most uint64
	Strict      bool
	Optional    bool // the number may be omitted, although its default is below Least
}

// Missing reports whether the caller has omitted a required number, which is the case if the
// field's value is below its minimum.
func (f *Field) Missing() bool {
	n, ok := f.Value.(*uint64)
	return ok && *n < f.Least && !f.Optional
}

// Place is the part of an HTTP request that carries a field.
type Place uint8

// The places of a field.
const (
	Body   Place = iota // a member of the JSON object in the body of a write
	Path                // the {name} segment of the route
	Query               // a query parameter
	Header              // the header with the field's name
)

// Name returns the name of the object that an argument addresses, which is the {name} in the route.
// It returns "" if the route has no {name}.
func Name(a Argument) string {
	for _, f := range a.Fields() {
		if f.In == Path {
			return *f.Value.(*string)
		}
	}
	return ""
}

// Names returns the object names, or prefixes of names, that an argument touches. It calls the
// argument's own Names method if there is one, and otherwise returns only Name(a).
func Names(a Argument) []string {
	if several, ok := a.(interface{ Names() []string }); ok {
		return several.Names()
	}
	return []string{Name(a)}
}

// Narrow returns the prefix of the names that start with both wanted and allowed. If there are no
// such names, it returns wanted, which the permission check then refuses.
func Narrow(wanted, allowed string) string {
	if strings.HasPrefix(allowed, wanted) {
		return allowed
	}
	return wanted
}

// Field.Value holds one of the types below, or a *string, *uint64, *int64, *[]byte, *[][]byte,
// *Match, or a *[]string with 1 to Most names of objects.
type (
	// Choice is an enumeration. The caller sends one of the strings in Of, and its index is stored in
	// *At.
	Choice struct {
		At     *uint8
		Of     []string
		Schema string // the name of the enumeration's schema in openapi.json
	}
	// Not is a boolean that is stored negated: create=false in a request sets MustExist to true.
	Not bool
	// Duration is a positive number of milliseconds. Callers write it with a unit, as in 30s.
	Duration uint64
	// Delay is a number of milliseconds up to Field.Most. In a query string it has a unit, as in 30s.
	// A request may have only one Delay or Time.
	Delay uint64
	// Time is a Unix time in milliseconds, or 0 for none. Callers write it as in RFC 3339.
	Time uint64
	// Wait marks the field that gives how many milliseconds the caller is willing to block. That
	// value is not stored in the argument, and so does not reach the log.
	Wait struct{}
)
