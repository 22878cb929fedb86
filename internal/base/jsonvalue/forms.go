package jsonvalue

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"time"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

var durationType, timeType = reflect.TypeFor[time.Duration](), reflect.TypeFor[time.Time]()

// forms change the JSON of values of some types.
type forms map[reflect.Type]func(json.RawMessage) (json.RawMessage, error)

// A duration is a text for people, and a number of nanoseconds for encoding/json.
var (
	read    = forms{durationType: toNumber, timeType: toTime}
	written = forms{durationType: toText}
)

func toText(value json.RawMessage) (json.RawMessage, error) {
	var ns int64
	if err := json.Unmarshal(value, &ns); err != nil {
		return nil, err
	}
	return json.Marshal(time.Duration(ns).String())
}

func toNumber(value json.RawMessage) (json.RawMessage, error) {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return nil, fmt.Errorf(`%s is not a duration: use a string, such as "30s"`, value)
	}
	d, ok := ParseDuration(text)
	if !ok {
		return nil, fmt.Errorf(`%q is not a valid duration, such as "30s" or "1h30m"`, text)
	}
	return json.Marshal(int64(d))
}

func toTime(value json.RawMessage) (json.RawMessage, error) {
	var text string
	if json.Unmarshal(value, &text) != nil {
		return nil, fmt.Errorf(`%s is not a time: use a string, such as "2030-12-31T23:59:59Z"`, value)
	}
	if at, ok := ParseTime(text, time.UTC); ok {
		if year := at.UTC().Year(); year < 0 || year > 9999 { // JSON could not send it back in UTC
			return nil, fmt.Errorf("%q is in the year %d in UTC; years must be 0 to 9999", text, year)
		}
		return stablejson.Current.Marshal(at)
	}
	return nil, fmt.Errorf(`%q is not a valid time, such as "2030-12-31T23:59:59Z" or "2030-12-31"`, text)
}

// reform changes all values that have a form in the JSON of a value of type t.
func reform(
	d stablejson.Dialect, text json.RawMessage, t reflect.Type, all forms,
) (json.RawMessage, error) {
	if !all.within(d, t, nil) || bytes.Equal(bytes.TrimSpace(text), []byte("null")) {
		return text, nil
	}
	if change := all[t]; change != nil {
		return change(text)
	}
	return inside(text, t, func(name string, value json.RawMessage, t reflect.Type) (
		json.RawMessage, error,
	) {
		value, err := reform(d, value, t, all)
		if err != nil && name != "" {
			err = fmt.Errorf("the field %s: %w", name, err)
		}
		return value, err
	})
}

// within says whether encoding/json finds something with a form in values of type t. around are the
// structs around it.
func (all forms) within(d stablejson.Dialect, t reflect.Type, around []reflect.Type) bool {
	if all[t] != nil {
		return true
	}
	if writesItself(d, t) {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return all.within(d, t.Elem(), around)
	case reflect.Struct:
		for _, outer := range around {
			if outer == t {
				return false
			}
		}
		for i := range t.NumField() {
			f := t.Field(i)
			if (f.IsExported() || f.Anonymous) && all.within(d, f.Type, append(around, t)) {
				return true
			}
		}
	}
	return false
}
