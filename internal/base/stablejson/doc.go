// Package stablejson encodes JSON with the same bytes in every release of Go.
//
// Each node encodes the result of a write, hashes it, and rolls the write back if the result has no
// encoding. So the bytes and the verdict are a format, and nodes that are built with different
// releases of Go must agree on both. Package encoding/json does not promise that. Go 1.27, for
// example, writes U+FFFD without an escape, escapes U+2028 in a json.RawMessage, accepts maps with
// float keys, and reads some struct tags differently.
//
// Strings, numbers and struct tags are treated as by encoding/json of Go 1.26. A [Dialect] selects
// the methods by which a type may encode itself. The output of such a method is the responsibility
// of its author.
//
// test/gorelease pins the output.
package stablejson
