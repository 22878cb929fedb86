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
	single := q.bodyFields[0].Name == "value"
	switch {
	case e != nil && single && e.Code == gateway.CodeUnknownField:
		return q.Fail(e.Advise("To store the JSON itself, send it as bytes: " +
			q.Curl("-H 'Content-Type: application/octet-stream' --data-binary @FILE")))
	case e != nil:
		return q.Fail(e)
	case len(q.values) == 0 && single:
		return q.Failf(gateway.CodeBadRequest, `The JSON body has no "value" field. To store the JSON `+
			"itself, send it as application/octet-stream.")
	case len(q.values) == 0:
		return q.Failf(gateway.CodeBadRequest, `There is nothing to %s: the "values" array must have `+
			"at least one string.", q.operation.Name)
	}
	return q.Check(q.Gateway().CheckValues(q.values))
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
