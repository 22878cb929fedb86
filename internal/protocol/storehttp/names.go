package storehttp

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// A name is any 1 to 512 bytes. Names usually arrive in a JSON string or in a path segment, but
// neither can hold every name. This file reads the alternatives: base64 in JSON, and a query
// parameter in place of the path segment.

// nameEncoding is the field that marks the names in a condition or a step as base64.
const nameEncoding = "name_encoding"

func nameEncodingParser(encoding *string) webjson.Field {
	return webjson.OneOf(nameEncoding, encoding, "base64", "")
}

// readWithNames is like readWithValues, for a condition or step of a transaction. The parsers in
// fields store object names in the strings that names points to. If the JSON object has
// "name_encoding":"base64", readWithNames decodes those strings in place. It returns the value of
// name_encoding.
func readWithNames(
	r *webjson.Reader, names []*string, values *[][]byte, fields []webjson.Field,
) (encoding string, e *gateway.Error) {
	e = readWithValues(values, append(fields, nameEncodingParser(&encoding)), r.Object)
	for _, name := range names {
		e = cmp.Or(e, decodeName(name, encoding))
	}
	return encoding, e
}

func decodeName(name *string, encoding string) *gateway.Error {
	if encoding == "" {
		return nil
	}
	decoded := [][]byte{[]byte(*name)}
	if webjson.DecodeBase64(decoded) != nil {
		return invalid("The name %s is not valid base64: use the alphabet with + and /, padding "+
			"with =, and no line breaks.", words.Quote(*name))
	}
	*name = string(decoded[0])
	return nil
}

func isNameList(f operation.Field) bool {
	_, is := f.Value.(*[]string)
	return is
}

// namesField returns the parser of a list of names. Call decodeNameLists afterwards.
func namesField(f operation.Field, names *[]string) webjson.Field {
	return webjson.Field{Name: f.Name, Read: func(r *webjson.Reader) *gateway.Error {
		return r.Array(`an array of names, such as ["jobs"]`, func() *gateway.Error {
			if uint64(len(*names)) == f.Most {
				return invalid("%s has too many names; the limit is %d.", f.Name, f.Most)
			}
			*names = append(*names, "")
			return webjson.String(f.Name, &(*names)[len(*names)-1]).Read(r)
		})
	}}
}

// decodeNameLists validates the fields that are lists of names. If encoding is "base64", it first
// decodes the names in place.
func decodeNameLists(fields []operation.Field, encoding string) *gateway.Error {
	for _, f := range fields {
		names, ok := f.Value.(*[]string)
		if !ok {
			continue
		}
		if len(*names) == 0 {
			return invalid("The field %s is missing or empty.", f.Name)
		}
		for i := range *names {
			if e := decodeName(&(*names)[i], encoding); e != nil {
				return e
			}
			if e := gateway.CheckName((*names)[i]); e != nil {
				return e
			}
		}
	}
	return nil
}

// readName reads the object name in the path. If the path has "-" there and the query has the
// parameter "name", it returns that parameter instead. The names "." and ".." must be sent this
// way, because browsers and many HTTP libraries remove such path segments, even if they are
// percent-encoded.
func readName(x *web.Exchange) (string, bool) {
	name, ok := x.Name(0)
	if !ok || name != "-" {
		return name, ok
	}
	if given, found := x.TakeParameter("name"); found {
		return given, x.Check(gateway.CheckName(given))
	}
	return name, true
}
