package storehttp

import (
	"net/http"
	"strings"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// readValues reads the values to store from the body, which is either the raw bytes of one value or
// a JSON object with q.bodyFields.
func (q *parsedRequest) readValues() bool {
	encoding, ok := q.BodyEncoding()
	if !ok {
		return false
	}
	body, ok := q.ReadBody(encoding)
	switch {
	case !ok:
		return false
	case encoding == gateway.Raw && len(body) == 0 && !meansEmptyValue(q.Request()):
		return q.Failf(gateway.CodeEmptyBody, "The request body is empty; it must contain the value.")
	case encoding == gateway.Raw:
		q.values = append(q.rawValue[:0], body)
		return true
	case len(body) == 0:
		return q.Failf(gateway.CodeEmptyBody,
			"The Content-Type is application/json, but the body is empty.")
	}
	e := readWithValues(&q.values, q.bodyFields, func(all ...webjson.Field) *gateway.Error {
		return webjson.ReadObject(body, all...)
	})
	if e == nil && len(q.values) > 0 {
		return q.Check(q.Gateway().CheckValues(q.values))
	}
	if e == nil {
		e = q.noValueError()
	}
	// The client may have meant to store the JSON document itself, so explain how to do that. This is
	// possible even if a field of the document has the name of an option.
	switch {
	case e.Code == gateway.CodeBadJSON:
		e = e.Advise(e.Next + " To store the body's bytes unchanged, omit the Content-Type.")
	case e.Code == gateway.CodeUnknownField, e.Code == gateway.CodeBadRequest && len(q.values) == 0:
		e = e.Advise(q.rawJSONAdvice())
	}
	return q.Fail(e)
}

func (q *parsedRequest) takesOneValue() bool { return q.bodyFields[0].Name == "value" }

// noValueError returns the error for a valid JSON body without a value.
func (q *parsedRequest) noValueError() *gateway.Error {
	if q.takesOneValue() {
		return gateway.Errorf(gateway.CodeBadRequest, `The JSON body has no "value" field.`)
	}
	return gateway.Errorf(gateway.CodeBadRequest, `There is nothing to %s: the "values" array must `+
		"have at least one string.", q.operation.Name)
}

// rawJSONAdvice returns the error advice for a client that may have meant to store its JSON body as
// the value. That mistake is likely, because most HTTP libraries send JSON as application/json.
func (q *parsedRequest) rawJSONAdvice() string {
	form := `{"values":["…"]}`
	if q.takesOneValue() {
		form = `{"value":"…"}`
	}
	return "As application/json, the body must be " + form + ", plus any valid options. " +
		"To store the JSON itself, send it as bytes: " +
		q.Curl("-H 'Content-Type: application/octet-stream' --data-binary @FILE")
}

// meansEmptyValue reports whether an empty body is a deliberate empty value and not a mistake. It
// is deliberate if the client declared application/octet-stream and sent a body of length 0.
func meansEmptyValue(r *http.Request) bool {
	declared := strings.HasPrefix(r.Header.Get("Content-Type"), web.BytesType[0])
	return declared && (r.Header.Get("Content-Length") != "" || len(r.TransferEncoding) > 0)
}

// readWithValues calls read to parse a JSON object that has the given fields and an optional
// "encoding". The fields store their strings in *values. If the encoding is base64, readWithValues
// then decodes those strings in place.
func readWithValues(
	values *[][]byte, fields []webjson.Field, read func(...webjson.Field) *gateway.Error,
) *gateway.Error {
	var encoding string
	e := read(append(fields, webjson.OneOf("encoding", &encoding, "base64", ""))...)
	if e != nil || encoding == "" {
		return e
	}
	return webjson.DecodeBase64(*values)
}

// setValues stores values in the argument's "value" or "values" field. It returns false if the
// argument has such a field but values is empty.
func setValues(fields []operation.Field, values [][]byte) bool {
	for _, f := range fields {
		switch v := f.Value.(type) {
		case *[][]byte:
			*v = values
			return len(values) > 0
		case *[]byte:
			if len(values) > 0 {
				*v = values[0]
			}
			return len(values) > 0
		}
	}
	return true
}
