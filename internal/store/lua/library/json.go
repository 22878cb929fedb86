package library

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/drystone-store/drystone/internal/store/lua"
)

// jsonOptions are the settings of cjson. They last until the end of the run.
type jsonOptions struct {
	sparseRatio, sparseSafe, encodeDepth, decodeDepth, precision int
	sparseConvert, encodeInvalid, decodeInvalid, keepBuffer      toggle
}

// toggle is the value of a setting that is on or off. encode_invalid_numbers has a third value,
// asNull, which encodes such numbers as null.
type toggle string

const (
	off    toggle = "off"
	on     toggle = "on"
	asNull toggle = "null"
)

const maxJSONPrecision = 14

var defaultJSONOptions = jsonOptions{
	sparseRatio: 2, sparseSafe: 10, encodeDepth: 1000, decodeDepth: 1000, precision: maxJSONPrecision,
	sparseConvert: off, encodeInvalid: off, decodeInvalid: on, keepBuffer: on,
}

// jsonLibrary returns the fields of a cjson table. own holds the options of a table made by
// cjson.new. If own is nil, the functions use the current run's options.
func jsonLibrary(own *jsonOptions) lua.Fields {
	bind := func(f func(*lua.State, *jsonOptions)) lua.Value {
		return lua.Func(func(s *lua.State) { f(s, cmp.Or(own, &stateOf(s).json)) })
	}
	setting := func(args int, f func(*lua.State, *jsonOptions)) lua.Value {
		return bind(func(s *lua.State, o *jsonOptions) {
			if s.NumArgs() > args {
				s.ArgError(args+1, "found too many arguments")
			}
			f(s, o)
		})
	}
	return lua.Fields{
		"_NAME":    lua.String("cjson"),
		"_VERSION": lua.String("2.1.0"),
		"null":     lua.Null,
		"new":      lua.Func(jsonNew),
		"encode":   bind(jsonEncode),
		"decode":   bind(jsonDecode),
		"encode_sparse_array": setting(3, func(s *lua.State, o *jsonOptions) {
			setToggle(s, &o.sparseConvert, off, on)
			setInteger(s, 2, &o.sparseRatio, 0, math.MaxInt32)
			setInteger(s, 3, &o.sparseSafe, 0, math.MaxInt32)
		}),
		"encode_max_depth": setting(1, func(s *lua.State, o *jsonOptions) {
			setInteger(s, 1, &o.encodeDepth, 1, math.MaxInt32)
		}),
		"decode_max_depth": setting(1, func(s *lua.State, o *jsonOptions) {
			setInteger(s, 1, &o.decodeDepth, 1, math.MaxInt32)
		}),
		"encode_number_precision": setting(1, func(s *lua.State, o *jsonOptions) {
			setInteger(s, 1, &o.precision, 1, maxJSONPrecision)
		}),
		"encode_keep_buffer": setting(1, func(s *lua.State, o *jsonOptions) {
			setToggle(s, &o.keepBuffer, off, on)
		}),
		"encode_invalid_numbers": setting(1, func(s *lua.State, o *jsonOptions) {
			setToggle(s, &o.encodeInvalid, off, on, asNull)
		}),
		"decode_invalid_numbers": setting(1, func(s *lua.State, o *jsonOptions) {
			setToggle(s, &o.decodeInvalid, off, on)
		}),
	}
}

func jsonNew(s *lua.State) {
	s.AllocPinned(jsonLibraryBytes)
	options := defaultJSONOptions
	fields := jsonLibrary(&options)
	t := s.NewTable(0, len(fields))
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		s.SetString(t, name, fields[name])
	}
	s.Push(t.Value())
}

// setInteger stores argument arg in setting, unless the argument is nil. It pushes the setting's
// value as a result for the script.
func setInteger(s *lua.State, arg int, setting *int, low, high int) {
	n := s.OptInt(arg, *setting)
	if n < low || n > high {
		s.ArgError(1, fmt.Sprintf("expected integer between %d and %d", low, high))
	}
	*setting = n
	s.Push(lua.Int(n))
}

// setToggle is like setInteger for a toggle. It reads the first argument, which is a boolean or one
// of the names in allowed.
func setToggle(s *lua.State, setting *toggle, allowed ...toggle) {
	switch s.Arg(1) {
	case lua.Nil:
	case lua.True:
		*setting = on
	case lua.False:
		*setting = off
	default:
		name := untilZero(s.CheckString(1))
		if !slices.Contains(allowed, toggle(name)) {
			s.AllocString(len(name))
			s.ArgError(1, "invalid option '"+name+"'")
		}
		*setting = toggle(name)
	}
	if *setting == asNull {
		s.Push(lua.String(string(asNull)))
	} else {
		s.Push(lua.Bool(*setting == on))
	}
}

func checkOneArgument(s *lua.State) {
	if s.NumArgs() != 1 {
		s.ArgError(1, "expected 1 argument")
	}
}
