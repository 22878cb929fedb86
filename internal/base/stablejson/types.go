package stablejson

import (
	"encoding/json"
	"iter"
	"reflect"
	"strings"
	"sync"
)

// typeInfo is what the encoder needs to know of a type.
type typeInfo struct {
	valueMethods, pointerMethods Methods // the method sets of T and of *T

	fields   []field // of a struct
	embedded []int   // the indexes of its embedded fields
	// fieldInfos returns the typeInfo of each field. It is lazy, because a type may refer to itself.
	fieldInfos func() []*typeInfo
}

var typeInfos sync.Map // from reflect.Type to *typeInfo

func infoOf(t reflect.Type) *typeInfo {
	if info, ok := typeInfos.Load(t); ok {
		return info.(*typeInfo)
	}
	info := &typeInfo{
		valueMethods:   declaredMethods(t),
		pointerMethods: declaredMethods(reflect.PointerTo(t)),
	}
	if t.Kind() == reflect.Struct {
		info.fields = fieldsOf(t)
		for i := range t.NumField() {
			if t.Field(i).Anonymous {
				info.embedded = append(info.embedded, i)
			}
		}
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

// FieldIndexes returns the indexes of the fields that JSON encodes in the struct type t, for
// reflect.Value.FieldByIndex. The caller must not change them.
func FieldIndexes(t reflect.Type) (indexes [][]int) {
	for _, f := range infoOf(t).fields {
		indexes = append(indexes, f.index)
	}
	return indexes
}

// FieldValues yields the fields that appear in the JSON of the struct v.
func FieldValues(v reflect.Value) iter.Seq[reflect.Value] {
	return func(yield func(reflect.Value) bool) {
		for _, f := range infoOf(v.Type()).fields {
			value, err := v.FieldByIndexErr(f.index) // it fails at a nil embedded pointer
			if err == nil && !f.omits(value) && !yield(value) {
				return
			}
		}
	}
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
