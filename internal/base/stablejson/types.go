package stablejson

import (
	"encoding"
	"encoding/json"
	"reflect"
	"strings"
	"sync"
)

// typeInfo is what the encoder needs to know of a type.
type typeInfo struct {
	marshalsJSON, pointerMarshalsJSON bool
	marshalsText, pointerMarshalsText bool

	fields []field // of a struct
	// fieldInfos returns the typeInfo of each field. It is lazy, because a type may refer to itself.
	fieldInfos func() []*typeInfo
}

var typeInfos sync.Map // from reflect.Type to *typeInfo

func infoOf(t reflect.Type) *typeInfo {
	if info, ok := typeInfos.Load(t); ok {
		return info.(*typeInfo)
	}
	jsonMarshaler := reflect.TypeFor[json.Marshaler]()
	textMarshaler := reflect.TypeFor[encoding.TextMarshaler]()
	info := &typeInfo{
		marshalsJSON:        t.Implements(jsonMarshaler),
		marshalsText:        t.Implements(textMarshaler),
		pointerMarshalsJSON: reflect.PointerTo(t).Implements(jsonMarshaler),
		pointerMarshalsText: reflect.PointerTo(t).Implements(textMarshaler),
	}
	if t.Kind() == reflect.Struct {
		info.fields = fieldsOf(t)
		info.fieldInfos = sync.OnceValue(func() (infos []*typeInfo) {
			for _, f := range info.fields {
				infos = append(infos, infoOf(t.FieldByIndex(f.index).Type))
			}
			return infos
		})
	}
	typeInfos.Store(t, info)
	return info
}

// isByte reports whether a slice of t is encoded in base64.
func isByte(t reflect.Type) bool {
	if t.Kind() != reflect.Uint8 {
		return false
	}
	info := infoOf(t)
	return !info.pointerMarshalsJSON && !info.pointerMarshalsText
}

// isKeyType reports whether a map with keys of type t has an encoding.
func isKeyType(t reflect.Type) bool {
	isInteger := reflect.Int <= t.Kind() && t.Kind() <= reflect.Uintptr
	return isInteger || t.Kind() == reflect.String || infoOf(t).marshalsText
}

// Since Go 1.27, json.RawMessage is an alias of jsontext.Value. A type argument has the long form.
var rawMessageNames = strings.NewReplacer(
	"encoding/json/jsontext.Value", "encoding/json.RawMessage",
	"jsontext.Value", "json.RawMessage",
)

// TypeName returns t.String() as Go 1.26 does, also for a type that mentions json.RawMessage.
func TypeName(t reflect.Type) string {
	if reflect.TypeFor[json.RawMessage]().Name() == "RawMessage" {
		return t.String()
	}
	return rawMessageNames.Replace(t.String())
}
