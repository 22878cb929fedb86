package store_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// An enumeration is encoded as a byte, and the decoder accepts any. So the operation has to answer
// a value that no protocol would send.
func TestEnumerationsOutOfRange(t *testing.T) {
	creations := []string{"", "rpush a 1", "set a 1", "hset a 1 1", "sadd a 1", "zadd a 1 1",
		"xadd a 1-1 1 1"}
	for _, o := range slices.Concat(native.Operations.All, dispatch.Operations.All) {
		argument := o.New()
		for _, enumeration := range populate(reflect.ValueOf(argument).Elem()) {
			before := enumeration.Uint()
			for _, value := range []uint64{0, 1, 2, 3, 4, 7, 8, 11, 12, 13, 14, 127, 255} {
				enumeration.SetUint(value)
				for _, creation := range creations {
					cause := panicOf(t, creation, o, o.Encode(nil, argument))
					if cause != nil {
						t.Errorf("%s%+v after %q: %v", o.Name, o.Value(argument), creation, cause)
					}
				}
			}
			enumeration.SetUint(before)
		}
	}
}

func TestBrowseRefusesOtherTypes(t *testing.T) {
	for _, of := range []uint8{3, 7, 255} {
		if r := query(t, store.New(), native.Browse{Of: of}); r.Code != execution.BadRequest {
			t.Errorf("type %d: %+v", of, r)
		}
	}
}

// populate gives an argument the name "a", and 1 for each number and value that it lacks. It
// returns the fields of one byte.
func populate(v reflect.Value) (enumerations []reflect.Value) {
	if !v.CanSet() && v.Kind() != reflect.Struct {
		return nil
	}
	switch v.Kind() {
	case reflect.Uint8:
		return []reflect.Value{v}
	case reflect.String:
		v.SetString("a")
	case reflect.Uint64:
		v.SetUint(max(v.Uint(), 1))
	case reflect.Struct:
		for _, field := range v.Fields() {
			enumerations = append(enumerations, populate(field)...)
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			v.SetBytes([]byte("1"))
			return nil
		}
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		return populate(v.Index(0))
	}
	return enumerations
}

// panicOf runs some Redis commands on a new store, and then the encoded operation.
func panicOf(t *testing.T, commands string, o *execution.Operation, encoded []byte) (cause any) {
	s := newStoreOfVersion(t, api.ClusterVersion)
	r := decoded(t, s.Apply(&s.ctx, scriptOf(commands)).Reply)
	if string(r.Values[0]) != "_\r\n" { // the script returns nil
		t.Fatalf("%s: %s", commands, r.Values[0])
	}
	defer func() { cause = recover() }()
	if o.Read {
		s.Query(&s.ctx, encoded)
	} else {
		s.Apply(&s.ctx, encoded)
	}
	return nil
}
