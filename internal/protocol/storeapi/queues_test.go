package storeapi

import (
	"testing"

	"github.com/drystone-store/drystone/internal/store/execution"
)

func FuzzDecodeQueues(f *testing.F) {
	rows := []execution.Row{{Name: "empty"}, {Name: "\xff", Size: 1, Since: 5, Database: 2}}
	f.Add(execution.EncodeReply(nil, execution.Reply{Page: &execution.Page{Rows: rows}}), uint64(9))
	f.Add(execution.EncodeReply(nil, execution.Reply{Code: execution.BadRequest}), uint64(0))
	f.Fuzz(func(t *testing.T, reply []byte, logTime uint64) {
		for _, q := range DecodeQueues(reply, logTime) {
			if q.Waiting == 0 && q.OldestMs > 0 {
				t.Errorf("an empty queue has an age: %+v", q)
			}
		}
	})
}
