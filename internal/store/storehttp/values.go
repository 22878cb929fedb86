package storehttp

import (
	"net/http"
	"strings"

	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/web"
	"github.com/drystone-store/drystone/internal/web/webjson"
)

// readValues reads a body that holds values: the raw bytes of one, or a JSON object.
func (q *request) readValues(values *[][]byte, fields []webjson.Field) bool {
	encoding, ok := q.BodyEncoding()
	if !ok {
		return false
	}
	body, ok := q.ReadBody(encoding)
	switch {
	case !ok:
		return false
	case encoding == gateway.Raw && len(body) == 0 && !meansEmptyValue(q.Request()):
		return q.Failf(gateway.CodeEmptyBody, "The request has no body, which must hold the value.")
	case encoding == gateway.Raw:
		*values = [][]byte{body}
		return true
	case len(body) == 0:
		return q.Failf(gateway.CodeEmptyBody,
			"The Content-Type is application/json, but the body is empty.")
	}
	e := readWithValues(values, fields, func(all ...webjson.Field) *gateway.Error {
		return webjson.ReadObject(body, all...)
	})
	single := fields[0].Name == "value"
	switch {
	case e != nil && single && e.Code == gateway.CodeUnknownField:
		return q.Fail(e.Advise("To store the JSON itself, send it as bytes: " +
			q.Curl("-H 'Content-Type: application/octet-stream' --data-binary @FILE")))
	case e != nil:
		return q.Fail(e)
	case len(*values) == 0 && single:
		return q.Failf(gateway.CodeBadRequest, "The object has no field value. To store the JSON "+
			"itself, send it as application/octet-stream.")
	case len(*values) == 0:
		return q.Failf(gateway.CodeBadRequest, "There is nothing to %s: values must have at least one "+
			"string.", q.operation.Name)
	}
	return q.Check(q.Gateway().CheckValues(*values))
}

// meansEmptyValue distinguishes an empty value from a forgotten one: the client must have declared
// the body as bytes, and have sent one of length 0.
func meansEmptyValue(r *http.Request) bool {
	declared := strings.HasPrefix(r.Header.Get("Content-Type"), web.BytesType[0])
	return declared && (r.Header.Get("Content-Length") != "" || len(r.TransferEncoding) > 0)
}

// readWithValues uses read to read an object with the fields and an optional "encoding":"base64",
// and then decodes the values that the fields have stored.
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

// setValues stores values in the field of an argument that takes them. It reports false if the
// argument has such a field and values is empty.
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
