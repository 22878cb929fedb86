//go:build goexperiment.jsonv2

package stablejson

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
)

type (
	marshalerTo     = jsonv2.MarshalerTo
	unmarshalerFrom = jsonv2.UnmarshalerFrom
)

// methodOptions are the options that a MarshalJSONTo method sees. They are those of encoding/json,
// which decodes the output, and they sort the keys of maps. A string that is not valid UTF-8 is an
// error, because its replacement could not be detected afterwards.
var methodOptions = jsonv2.JoinOptions(
	json.DefaultOptionsV1(), jsontext.EscapeForHTML(false), jsontext.AllowInvalidUTF8(false),
)

// callMarshalJSONTo returns the output of the method. declined is true if the method has returned
// errors.ErrUnsupported without any output, which selects the type's next encoding.
func callMarshalJSONTo(m marshalerTo, quoted bool) (text []byte, declined bool, err error) {
	call := &methodCall{receiver: m}
	if quoted {
		text, err = marshalAsQuotedField(call)
	} else {
		text, err = jsonv2.Marshal(call, methodOptions)
	}
	if wrapped, ok := errors.AsType[*json.MarshalerError](err); ok {
		err = wrapped.Err // the wrapper names the type methodCall
	}
	return text, err == nil && errors.Is(call.err, errors.ErrUnsupported), err
}

// marshalAsQuotedField encodes a value as a field with the option "string". Only a struct tag can
// pass that option to the method without also applying it to the numbers within the value.
func marshalAsQuotedField(call *methodCall) ([]byte, error) {
	wrapper := struct {
		//lint:ignore SA5008 Package json passes the option to the method.
		V *methodCall `json:",string"`
	}{call}
	text, err := jsonv2.Marshal(wrapper, methodOptions)
	if err != nil {
		return nil, err
	}
	return text[len(`{"V":`) : len(text)-len("}")], nil
}

// methodCall lets package json call a method, and check that it writes exactly one value. It
// records the method's error.
type methodCall struct {
	receiver marshalerTo
	err      error
}

// MarshalJSONTo implements jsonv2.MarshalerTo.
func (c *methodCall) MarshalJSONTo(e *jsontext.Encoder) error {
	c.err = c.receiver.MarshalJSONTo(e)
	return c.err
}
