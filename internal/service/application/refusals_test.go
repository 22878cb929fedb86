package application

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// A node that checks refusals reports the mistake to its caller, and still agrees with other nodes.
func TestCheckedRefusalKeepsStateAndReply(t *testing.T) {
	for _, mayEncode := range []bool{true, false} {
		app := New[table]("table")
		write(app, "put", func(s *table, c Context, p pair) (string, error) {
			if p.Value != "" {
				_, _ = s.put(c, p)
			}
			return "", errors.New("no")
		})
		plain, checked := app.NewMachine(), app.NewMachine()
		checked.CheckRefusals()
		if !mayEncode {
			checked.instance.refusals.saving.repaidAt = time.Now().Add(time.Hour)
		}
		format := checked.instance.Operations()[0].FormatResult
		for i, value := range []string{"", "v", ""} {
			ctx := &statemachine.Context{Op: uint64(i + 1), Members: []uint64{1}}
			command := app.Operation("put").Encode(&pair{"k", value})
			want, got := plain.Apply(ctx, command).Reply, checked.Apply(ctx, command).Reply
			if _, differ := plain.Differ(checked); differ || !bytes.Equal(got, want) ||
				plain.Hash() != checked.Hash() {
				t.Fatalf("write %d: the nodes differ, with the replies %q and %q", i, got, want)
			}
			_, refused := format(got)
			isReported := strings.Contains(refused.Detail, "put has changed the field .Rows")
			if isReported != (value != "") {
				t.Errorf("write %d: the caller gets %+v", i, refused)
			}
		}
	}
}
