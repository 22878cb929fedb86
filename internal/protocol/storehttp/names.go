package storehttp

import (
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// A name is any 1 to 512 bytes. This file reads the names that do not fit where names usually are:
// in a JSON string, or in a segment of a path.

// nameEncoding is the field that marks the names in a condition or a step as base64.
const nameEncoding = "name_encoding"

// readWithNames is like readWithValues for an object of a transaction, whose fields also store
// strings in names. It decodes those in place if the object has nameEncoding.
func readWithNames(
	r *webjson.Reader, names []*string, values *[][]byte, fields []webjson.Field,
) *gateway.Error {
	var encoding string
	fields = append(fields, webjson.OneOf(nameEncoding, &encoding, "base64", ""))
	if e := readWithValues(values, fields, r.Object); e != nil || encoding == "" {
		return e
	}
	for _, name := range names {
		decoded := [][]byte{[]byte(*name)}
		if webjson.DecodeBase64(decoded) != nil {
			return invalid("The name %s is not valid base64: use the alphabet with + and /, padding "+
				"with =, and no line breaks.", words.Quote(*name))
		}
		*name = string(decoded[0])
	}
	return nil
}

// readName reads the name in the path. If that is "-", the query parameter name may replace it:
// browsers and many HTTP libraries remove the segments "." and "..", even if percent-encoded.
func (q *request) readName() (string, bool) {
	name, ok := q.Name(0)
	if !ok || name != "-" {
		return name, ok
	}
	if given, found := q.TakeParameter("name"); found {
		return given, q.Check(gateway.CheckName(given))
	}
	return name, true
}
