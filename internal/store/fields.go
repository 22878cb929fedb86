package store

import "github.com/drystone-store/drystone/internal/operation"

// This file holds the types and fields that the arguments of several operations share.

// End is an end of a stack.
type End uint8

// The ends of a stack.
const (
	Top End = iota
	Bottom
)

var ends = []string{"top", "bottom"}

// Limits of names, in bytes.
const (
	MinNameBytes = 1
	MaxNameBytes = 512
)

func validName(name string) bool { return len(name) >= MinNameBytes && len(name) <= MaxNameBytes }

func validEnd(end End) bool { return end == Top || end == Bottom }

func fieldName(at *string) operation.Field {
	return operation.Field{Name: "name", In: operation.Path, Value: at}
}

func fieldEnd(at *End) operation.Field {
	return operation.Field{Name: "end",
		Value: operation.Choice{At: (*uint8)(at), Of: ends, Schema: "End"}}
}

func fieldWait() operation.Field {
	return operation.Field{Name: "wait_ms", Value: operation.Wait{}, About: "How many milliseconds " +
		"to wait for a value if the stack is empty or missing. This wait does not count against the " +
		"request's timeout."}
}

func fieldLimit(at *uint64, most uint64) operation.Field {
	return operation.Field{Name: "limit", In: operation.Query, Value: at, Least: 1, Most: most,
		About: "The maximum number of results."}
}

func fieldMatch(at *operation.Match) operation.Field {
	return operation.Field{Name: "If-Match", In: operation.Header, Value: at}
}
