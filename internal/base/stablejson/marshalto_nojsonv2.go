//go:build !goexperiment.jsonv2

package stablejson

// `make old-json` builds this package without package jsontext. No type can then have the methods
// MarshalJSONTo and UnmarshalJSONFrom, and no type implements these interfaces.
type (
	marshalerTo     interface{ unimplemented() }
	unmarshalerFrom = marshalerTo
)

func callMarshalJSONTo(marshalerTo, bool) (text []byte, declined bool, err error) {
	return nil, true, nil
}
