package stablejson

import (
	"encoding"
	"encoding/json"
	"reflect"
)

// Dialect selects the methods that the encoder calls to let a type encode itself.
type Dialect int

const (
	// Current calls the methods that encoding/json of Go 1.27 calls, in this order of preference:
	// MarshalJSONTo, MarshalJSON, MarshalText and AppendText. If a struct gets one of the last two
	// from an embedded field, it calls the other one. encoding/json always prefers AppendText.
	//
	// In two places, encoding/json skips the encoding method but calls the decoding method, and so
	// misreads its own output: for a pointer receiver whose value is not addressable, as in a map,
	// and for a map key of kind string. There, Current calls the encoding method if the type has a
	// decoding method.
	Current Dialect = iota

	// Input is like Current, for JSON that is decoded into the same type. It ignores the encoding
	// methods of a type without a decoding method, which would misread their output.
	Input

	// Go126 calls MarshalJSON and MarshalText, exactly as encoding/json of Go 1.26 does. Old log
	// entries have their results in this dialect, so it must never change.
	Go126
)

// Methods is a set of the methods by which a type encodes or decodes itself.
type Methods uint8

// The methods, in the order of preference.
const (
	MarshalJSONTo Methods = 1 << iota
	MarshalJSON
	MarshalText
	AppendText

	UnmarshalJSONFrom
	UnmarshalJSON
	UnmarshalText
)

// Sets of methods with a common purpose.
const (
	EncodesJSON = MarshalJSONTo | MarshalJSON
	EncodesText = AppendText | MarshalText
	Encodes     = EncodesJSON | EncodesText
	DecodesJSON = UnmarshalJSONFrom | UnmarshalJSON
	Decodes     = DecodesJSON | UnmarshalText

	sinceGo127 = MarshalJSONTo | AppendText | UnmarshalJSONFrom
)

// Has reports whether m contains at least one of the given methods.
func (m Methods) Has(methods Methods) bool { return m&methods != 0 }

var methodInterfaces = map[Methods]reflect.Type{
	MarshalJSONTo:     reflect.TypeFor[marshalerTo](),
	MarshalJSON:       reflect.TypeFor[json.Marshaler](),
	AppendText:        reflect.TypeFor[encoding.TextAppender](),
	MarshalText:       reflect.TypeFor[encoding.TextMarshaler](),
	UnmarshalJSONFrom: reflect.TypeFor[unmarshalerFrom](),
	UnmarshalJSON:     reflect.TypeFor[json.Unmarshaler](),
	UnmarshalText:     reflect.TypeFor[encoding.TextUnmarshaler](),
}

// declaredMethods returns the methods in the method set of t.
func declaredMethods(t reflect.Type) (methods Methods) {
	if withoutPointer(t) == numberType { // it has methods only since Go 1.27; see encodeScalar
		return 0
	}
	for method, methodInterface := range methodInterfaces {
		if t.Implements(methodInterface) {
			methods |= method
		}
	}
	return methods
}

// MethodsOf returns the methods of t and *t that count in this dialect.
func (d Dialect) MethodsOf(t reflect.Type) Methods {
	if t.Kind() == reflect.Pointer || t.Kind() == reflect.Interface {
		return 0 // the methods belong to the value behind it
	}
	return d.methods(infoOf(t), true, Decodes)
}

// methods returns the methods that count for a value of a type. decoders are the decoding methods
// that encoding/json would call at the value's position.
func (d Dialect) methods(info *typeInfo, isAddressable bool, decoders Methods) Methods {
	methods := info.valueMethods
	decodes := info.pointerMethods.Has(decoders)
	if isAddressable || decodes && d != Go126 {
		methods |= info.pointerMethods
	}
	switch {
	case d == Go126:
		methods &^= sinceGo127
	case d == Input && !decodes:
		methods &^= Encodes
	}
	return methods
}

// valueMethods returns the methods that may encode v, which is not a map key.
func (d Dialect) valueMethods(v reflect.Value, info *typeInfo) Methods {
	switch {
	case !(info.valueMethods | info.pointerMethods).Has(Encodes):
		return 0
	case d == Go126, !v.CanInterface(), v.Kind() == reflect.Interface && isNilPointer(v.Elem()):
		return Go126.methods(info, v.CanAddr(), Decodes)
	case v.Kind() == reflect.Pointer, v.Kind() == reflect.Interface:
		return 0 // the value behind it may have a preferred method
	}
	return d.methods(info, v.CanAddr(), Decodes)
}

// keyMethods returns the methods that may encode a map key of type t.
func (d Dialect) keyMethods(t reflect.Type) Methods {
	info := infoOf(t)
	if t.Kind() == reflect.String && (d == Go126 || !info.pointerMethods.Has(UnmarshalText)) {
		return 0
	}
	return d.methods(info, false, UnmarshalText) & EncodesText
}

// SkippedByStandard reports whether encoding/json skips a method of t that Current calls, for a
// value that is not addressable, and for a map key.
func SkippedByStandard(t reflect.Type) (asValue, asKey bool) {
	info := infoOf(t)
	asValue = Current.methods(info, false, Decodes)&Encodes != info.valueMethods&Encodes
	standardKeyMethods := info.valueMethods & EncodesText
	if t.Kind() == reflect.String {
		standardKeyMethods = 0
	}
	asKey = Current.keyMethods(t) != standardKeyMethods
	if info.pointerMethods&EncodesText == EncodesText && len(info.embedded) > 0 {
		return asValue || !info.pointerMethods.Has(EncodesJSON), true // see Current
	}
	return asValue, asKey
}

// IsByte reports whether a slice of t is encoded in base64.
func (d Dialect) IsByte(t reflect.Type) bool {
	return t.Kind() == reflect.Uint8 && !d.MethodsOf(t).Has(Encodes)
}

// isKeyType reports whether a map with keys of type t has an encoding.
func (d Dialect) isKeyType(t reflect.Type) bool {
	isInteger := reflect.Int <= t.Kind() && t.Kind() <= reflect.Uintptr
	return isInteger || t.Kind() == reflect.String || d.keyMethods(t) != 0
}
