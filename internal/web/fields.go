package web

import (
	"fmt"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/store"
)

// What callers say when they ask for an operation, behind the ? and in the body.

// fill gives the fields what stands behind the ?.
func (p *Parameters) fill(fields []operation.Field) bool {
	for _, f := range fields {
		if f.In != operation.Query {
			continue
		}
		switch v := f.Value.(type) {
		case *string:
			*v = p.Text(f.Name)
		case *uint64:
			*v = p.Number(f.Name, *v, f.Least, mostOf(f))
		case *operation.Duration:
			*v = operation.Duration(p.Ms(f.Name))
		case *operation.Not:
			*v = operation.Not(!p.Bool(f.Name, !bool(*v)))
		}
	}
	for _, f := range fields {
		text, ok := f.Value.(*string)
		if ok && f.In == operation.Query && len(*text) > store.MaxNameBytes {
			p.fail("The parameter %s has %d bytes; names have at most %d.", f.Name, len(*text),
				store.MaxNameBytes)
		}
	}
	return p.ok
}

func mostOf(f operation.Field) uint64 {
	if f.Most == 0 {
		return 1 << 63
	}
	return f.Most
}

// maxWaitMs bounds how long an operation may wait.
const maxWaitMs = 24 * 60 * 60 * 1000

// asJSON reads a field of an argument. Values go to values, for they may be in base64.
func asJSON(f operation.Field, values *[][]byte, waitMs *uint64) jsonField {
	switch v := f.Value.(type) {
	case *[][]byte:
		return fieldTexts(f.Name, values)
	case *[]byte:
		return fieldValue(f.Name, values)
	case *string:
		return fieldText(f.Name, v)
	case *uint64:
		return fieldNumber(f.Name, v, f.Least)
	case *int64:
		return fieldInteger(f.Name, v)
	case operation.Choice:
		return fieldChoice(f.Name, v)
	case *operation.Duration:
		return fieldDuration(f.Name, (*uint64)(v))
	case *operation.Not:
		return fieldNot(f.Name, (*bool)(v))
	case operation.Wait:
		return fieldNumber(f.Name, waitMs, 0)
	}
	panic(fmt.Sprintf("web: the field %s is of a kind that JSON has no form for", f.Name))
}

// give gives an argument the values that were read for it. It says false if they are missing.
func give(values [][]byte, fields []operation.Field) bool {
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

// readFields reads the body. It has failed the exchange when it returns false.
func (q *asked) readFields() bool {
	var fields []jsonField
	var values [][]byte
	for _, f := range q.fields {
		switch v := f.Value.(type) {
		case *[]store.Condition:
			fields = append(fields, fieldList(f.Name, v, new(int), (*jsonReader).condition))
		case *[]store.Step:
			fields = append(fields, fieldList(f.Name, v, &q.step, (*jsonReader).step))
		default:
			if f.In == operation.Body {
				fields = append(fields, asJSON(f, &values, &q.waitMs))
			}
		}
	}
	if !give(nil, q.fields) { // there must be some
		return q.readValues(&values, fields) && give(values, q.fields)
	}
	if _, isTxn := q.argument.(*store.Txn); isTxn {
		return q.readTxn(fields)
	}
	if !q.readOptions(fields...) {
		return false
	}
	if q.waitMs > maxWaitMs {
		q.Fail(codeBadRequest, fmt.Sprintf("wait_ms is %d; %d, a day, is the most.", q.waitMs,
			uint64(maxWaitMs)))
		return false
	}
	for _, f := range q.fields {
		n, ok := f.Value.(*uint64)
		if ok && f.In == operation.Body && f.Most > 0 && q.bytes && *n > 1 {
			q.Fail(codeBadRequest, "The Accept header asks for raw bytes, and those hold one value: leave "+
				f.Name+" at 1, or accept application/json.")
			return false
		}
	}
	limit(q.fields)
	if missing := missingNumber(q.fields); missing != "" {
		q.Fail(codeBadRequest, "The field "+missing+" is missing.")
		return false
	}
	return true
}

// missingNumber is the name of a field that must be said and was not; "" if all were.
func missingNumber(fields []operation.Field) string {
	for _, f := range fields {
		if f.In == operation.Body && f.Missing() {
			return f.Name
		}
	}
	return ""
}

// limit brings numbers down to the most there may be.
func limit(fields []operation.Field) {
	for _, f := range fields {
		if n, ok := f.Value.(*uint64); ok && f.Most > 0 {
			*n = min(*n, f.Most)
		}
	}
}

// readValues reads a body that holds values: the bytes of one, or an object with several.
func (q *asked) readValues(values *[][]byte, fields []jsonField) bool {
	kind, ok := q.kindOfBody()
	if !ok {
		return false
	}
	body, ok := q.readBody(kind)
	if !ok {
		return false
	}
	if kind == rawBody {
		if len(body) == 0 && !q.meansEmptyValue() {
			q.Fail(codeEmptyBody, "The request has no body, and the value is in the body.")
			return false
		}
		*values = [][]byte{body}
		return true
	}
	if len(body) == 0 {
		q.Fail(codeEmptyBody, "The body is typed application/json and is empty.")
		return false
	}
	var encoding string
	err := readObject(body, append(fields, fieldWord("encoding", &encoding, "base64", ""))...)
	if err == nil && encoding != "" {
		err = decodeValues(*values)
	}
	switch {
	case err != nil && fields[0].name == "value" && err.code == codeUnknownField:
		p := newProblem(err.code, err.detail)
		p.next = "To write the JSON as it is, send it as bytes: " + q.curl("-H 'Content-Type: "+
			"application/octet-stream' --data-binary @FILE")
		q.fail(p)
		return false
	case err != nil:
		q.Fail(err.code, err.detail)
		return false
	case len(*values) == 0 && fields[0].name == "value":
		q.Fail(codeBadRequest, "The object has no value. To write its very bytes, type the body as "+
			"application/octet-stream.")
		return false
	case len(*values) == 0:
		q.Fail(codeBadRequest, "There are no values to "+q.operation.Name+": values must hold at least "+
			"one string.")
		return false
	}
	return q.checkValues(*values)
}

// meansEmptyValue tells a value of no bytes from a value that was forgotten: the client must have
// typed the body as bytes, and have sent one.
func (x *Exchange) meansEmptyValue() bool {
	typed := strings.HasPrefix(x.r.Header.Get("Content-Type"), bytesType[0])
	return typed && (x.r.Header.Get("Content-Length") != "" || len(x.r.TransferEncoding) > 0)
}

func (x *Exchange) checkValues(values [][]byte) bool {
	for i, v := range values {
		if limit, ok := x.allows(rawBody, uint64(len(v))); !ok {
			x.Fail(codeValueTooLarge, fmt.Sprintf("values[%d] has %d bytes; the setting "+
				"max_value_bytes allows %d.", i, len(v), limit))
			return false
		}
	}
	return true
}

// fieldChoice reads one of a few words, in any letter case.
func fieldChoice(name string, c operation.Choice) jsonField {
	return jsonField{name, func(j *jsonReader) *jsonError {
		var chosen string
		err := fieldWord(name, &chosen, c.Of...).read(j)
		if err == nil {
			*c.At = uint8(slices.Index(c.Of, chosen))
		}
		return err
	}}
}

// readOptions reads an optional body of JSON. Other bytes are refused: a client that sends a value
// here means something else.
func (x *Exchange) readOptions(fields ...jsonField) bool {
	body, ok := x.readBody(jsonBody)
	return ok && (len(body) == 0 || x.parseBody(body, fields))
}

// parseBody reads an object from a body that must be typed as JSON. If it returns false, it has
// already sent the error response.
func (x *Exchange) parseBody(body []byte, fields []jsonField) bool {
	if !x.typedAsJSON(body, fields) {
		return false
	}
	if err := readObject(body, fields...); err != nil {
		x.Fail(err.code, err.detail)
		return false
	}
	return true
}

// typedAsJSON says whether a body is typed so. It has failed the exchange when it returns false.
func (x *Exchange) typedAsJSON(body []byte, fields []jsonField) bool {
	if t := word(x.r.Header.Get("Content-Type")); strings.Contains(t, "json") {
		kind, ok := x.kindOfBody()
		if kind == jsonBody || !ok {
			return ok
		}
	}
	x.failUntyped(body, fields)
	return false
}

func (x *Exchange) noParameters() bool {
	_, ok := x.Parameters()
	return ok
}
