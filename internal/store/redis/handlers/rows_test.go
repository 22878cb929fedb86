package handlers

import (
	"bytes"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestHandlerIsDeclaredByItsRow(t *testing.T) {
	take := handled(api.HandlersSince+1, "take", -3, redis.Writes|redis.Frees, redis.AllButLast, nil)
	rowsByName["take"] = take
	rowOperations["take"] = take.declare()
	defer delete(rowsByName, "take")
	defer delete(rowOperations, "take")
	encode := func(w Words) []byte {
		return wordsOperation.Encode(operation.AppendDatabase(nil, 3), &w)
	}
	w := Words{Prefix: "a", Command: "take", Arguments: bytes.Fields([]byte("a ab 1"))}
	encoded := encode(w)
	o := RowWriteOf(wordsOperation, encoded)
	if o.Name != "take" || o.Adds(encoded) || o.MinVersion != api.HandlersSince+1 ||
		strings.Join(o.Names(encoded), " ") != "a ab" {
		t.Errorf("the operation is %+v, on %q", o.Description, o.Names(encoded))
	}
	if w.Prefix = ""; !bytes.Equal(o.WithoutGuard(encoded), encode(w)) {
		t.Error("a retry with another prefix counts as another command")
	}
}
