package redis

import (
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// The kind 105 marks the database of an operation; see operation.AppendDatabase.
const kindFlushAll execution.Kind = 106

var databaseOperations = since(operation.DatabasesSince,
	declareWrite(kindFlushAll, "flushAll", flushAll, frees|adminOnly),
)

// EncodeIn appends the encoded operation with an argument, in a database.
func EncodeIn(dst []byte, database int, argument any) []byte {
	return declared.Encode(operation.AppendDatabase(dst, database), argument)
}

// FlushAll is a Flush of every database.
type FlushAll struct{ Flush }

// allDatabasesCost is the cost of a visit to every database. It bounds those of one transaction.
const allDatabasesCost = operation.Databases << 11

func flushAll(x *Execution, _ *statemachine.Context, _ FlushAll) Reply {
	if !x.Spend(allDatabasesCost) {
		return Reply{Code: execution.TooCostly}
	}
	x.FlushAll()
	return Reply{}
}
