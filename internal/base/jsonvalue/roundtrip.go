package jsonvalue

import (
	"bytes"
	"fmt"
	"reflect"

	"github.com/drystone-store/drystone/internal/base/stablejson"
)

// RoundTripCheck finds values that change on their way through JSON, because a type has a method
// only to encode itself, or only to decode itself.
//
// Most such types are sound: an UnmarshalJSON may just validate or normalize. So the check does not
// compare the received value with the sent one. It passes the received value through JSON once
// more. A normalized value then stays the same, but cents that are decoded as euros grow again.
type RoundTripCheck struct {
	dialect  stablejson.Dialect
	oneSided reflect.Type // the first type with methods for only one direction, or nil
}

// NewRoundTripCheck returns the check for values of type t.
func NewRoundTripCheck(d stablejson.Dialect, t reflect.Type) RoundTripCheck {
	values, keys := typesWithin(t, stablejson.Encodes|stablejson.Decodes)
	for _, t := range append(values, keys...) {
		methods := d.MethodsOf(t)
		if methods.Has(stablejson.Encodes) != methods.Has(stablejson.Decodes) {
			return RoundTripCheck{dialect: d, oneSided: t}
		}
	}
	return RoundTripCheck{}
}

// Sent returns an error if the receiver would misread the value at p.
func (c RoundTripCheck) Sent(p any) error {
	if c.oneSided == nil {
		return nil
	}
	_, received := c.transfer(p)
	if received == nil {
		return nil // the receiver refuses the value, and gives the reason
	}
	return c.Received(received)
}

// Received returns an error if the value at p, which was decoded from JSON, has been misread.
func (c RoundTripCheck) Received(p any) error {
	if c.oneSided == nil {
		return nil
	}
	text, again := c.transfer(p)
	if text == nil || reflect.DeepEqual(p, again) {
		return nil
	}
	if again != nil {
		if textAgain, _ := c.transfer(again); bytes.Equal(text, textAgain) {
			return nil
		}
	}
	has, lacks := "encode", "UnmarshalJSON or UnmarshalText"
	if c.dialect.MethodsOf(c.oneSided).Has(stablejson.Decodes) {
		has, lacks = "decode", "MarshalJSON or MarshalText"
	}
	return fmt.Errorf("the value changes on its way through JSON, and the type %s only has a method "+
		"to %s itself; give it a matching %s", c.oneSided, has, lacks)
}

// transfer encodes the value at p, and decodes that text into a new value. It returns nil for a
// step that fails or panics.
func (c RoundTripCheck) transfer(p any) (text []byte, received any) {
	defer func() { _ = recover() }() // a method may rely on fields that JSON does not restore
	text, err := Write(c.dialect, p)
	if err != nil {
		return nil, nil
	}
	into := reflect.New(reflect.TypeOf(p).Elem()).Interface()
	if readLeniently(c.dialect, text, into) != nil {
		return text, nil
	}
	return text, into
}
