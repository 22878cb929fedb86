package storehttp

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// This file has the parameters and reply fields that are specific to the operations in
// redis.Routed, whose routes can address objects in any Redis database.

// routeFields returns the fields of an operation's route: the fields of its argument and, for a
// Redis operation, the query parameter db, which is stored in *database.
func routeFields(o *execution.Operation, a operation.Argument, database *uint64) []operation.Field {
	if !execution.IsRedis(o) {
		return a.Fields()
	}
	return append(a.Fields(), operation.Field{
		Name: "db", In: operation.Query, Value: database, Most: operation.Databases - 1,
		About: "The number of the Redis database.",
	})
}

func appendType(dst []byte, of keyspace.Type) []byte {
	if of == keyspace.Decision {
		return webjson.AppendString(dst, "decision")
	}
	return webjson.AppendString(dst, of.Class())
}

func appendObjects(dst []byte, a *response) []byte {
	dst = append(dst, '[')
	for i, row := range a.reply.Rows() {
		dst = appendStack(append(dst, ","[:min(i, 1)]...), row.Name, row.Size, a.out)
		dst = appendType(append(dst[:len(dst)-len("}")], `,"type":`...), keyspace.Type(row.Number))
		dst = append(appendExpiry(dst, &row, a), '}')
	}
	return append(dst, ']')
}

func appendDatabases(dst []byte, a *response) []byte {
	dst, separator := append(dst, '['), ""
	for n := range uint64(operation.Databases) {
		if a.reply.Size&(1<<n) != 0 {
			dst, separator = webjson.AppendNumber(dst, separator, n), ","
		}
	}
	return append(dst, ']')
}

func appendMembers(dst []byte, a *response) []byte {
	return appendRows(dst, a, "name", func(dst []byte, row *execution.Row, _ *response) []byte {
		if row.Number == 0 {
			return dst
		}
		return append(dst, `,"truncated":true`...)
	})
}
