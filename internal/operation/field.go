package operation

// Field is a part of an argument as callers say it.
type Field struct {
	Name  string
	In    Place
	Value any    // where it goes; see the kinds below
	About string // for openapi.json and --help

	// Bounds of a number. In a body more than Most counts as Most; a parameter above it is refused.
	// Most is 0 where there is no bound.
	Least, Most uint64
}

// Missing says whether callers must say a number and have not: it is below the least.
func (f *Field) Missing() bool {
	n, ok := f.Value.(*uint64)
	return ok && *n < f.Least
}

// Place is where a field stands in a request over HTTP.
type Place uint8

// The places of a field.
const (
	Body   Place = iota // in the object that is the body of a write
	Path                // the name that the route has in braces
	Query               // behind the ?
	Header              // of that name
)

// Name is what the path names in an argument; "" where it names nothing.
func Name(a Argument) string {
	for _, f := range a.Fields() {
		if f.In == Path {
			return *f.Value.(*string)
		}
	}
	return ""
}

// Names returns the names, or prefixes of names, that an argument touches. That is the name in its
// path, unless it has a method Names.
func Names(a Argument) []string {
	if several, ok := a.(interface{ Names() []string }); ok {
		return several.Names()
	}
	return []string{Name(a)}
}

// What a Field.Value can be, besides *string, *uint64, *int64, *[]byte, *[][]byte,
// *Match and *Duration.
type (
	// Choice is one of a few words. At gets the number of the word.
	Choice struct {
		At     *uint8
		Of     []string
		Schema string // its name in openapi.json
	}
	// Not is true when the caller says false.
	Not bool
	// Duration is one of milliseconds, above 0. Callers say it as in 30s.
	Duration uint64
	// Wait is for how many milliseconds the caller would wait. It is no part of the argument.
	Wait struct{}
)
