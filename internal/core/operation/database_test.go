package operation_test

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/operation"
)

func TestSplitQueueName(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		database := rapid.IntRange(0, operation.Databases-1).Draw(t, "database")
		name := string(rapid.SliceOfN(rapid.ByteRange(0, 2), 0, 4).Draw(t, "name"))
		gotDatabase, gotName := operation.SplitQueueName(operation.QueueName(database, name))
		if gotDatabase != database || gotName != name {
			t.Fatalf("the result is %q in database %d", gotName, gotDatabase)
		}
	})
}
