package redis

import (
	"math"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// kindFlushAll is the kind of FlushAll. The kind before it, 105, is reserved for the prefix that
// selects an operation's database; see operation.AppendDatabase.
const kindFlushAll execution.Kind = 106

// DatabaseOperations holds the operations that act on all databases at once.
var DatabaseOperations = SinceVersion(api.DatabasesSince,
	DeclareWrite(kindFlushAll, "flushAll", flushAll, FreesSpace|AdminOnly),
)

// ParseDatabase parses the argument of SELECT as the number of a database.
func ParseDatabase(argument []byte) (int, error) {
	switch n, isInteger := ParseInteger(argument); {
	case !isInteger:
		return 0, errNotAnInteger
	case n < math.MinInt32 || n > math.MaxInt32:
		return 0, ReplyError("ERR value is out of range, value must between -2147483648 and 2147483647")
	case n < 0 || n >= operation.Databases:
		return 0, ReplyError("ERR DB index is out of range")
	default:
		return int(n), nil
	}
}

// FlushAll is a Flush of every database.
type FlushAll struct{ Flush }

// allDatabasesCost is the cost of visiting every database. FlushAll pays it even if the databases
// are empty, which limits how often one transaction can run FLUSHALL.
const allDatabasesCost = operation.Databases << 11

func flushAll(x *Execution, _ *statemachine.Context, _ FlushAll) Reply {
	if !x.ChargeWork(execution.Cost, allDatabasesCost) ||
		!x.ChargeWork(execution.Steps, x.AllFlushedNames()*NameSteps) {
		return Reply{Code: execution.TooCostly}
	}
	x.FlushAll()
	return Reply{}
}
