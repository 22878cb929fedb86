package idempotency

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestTableRetention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var table Table
		refused := errors.New("refused")
		check := func(key string, fails error, wantReplayed bool, want error) {
			t.Helper()
			_, replayed, err := table.Do(t.Context(), key, "r", func() ([]byte, error) {
				return make([]byte, MaxBytes), fails
			})
			if replayed != wantReplayed || !errors.Is(err, want) {
				t.Errorf("%s: replayed %t, %v", key, replayed, err)
			}
		}
		check("a", refused, false, refused)
		check("a", nil, false, nil)
		time.Sleep(Retention - time.Second)
		check("a", nil, true, nil)
		check("b", nil, false, ErrTableFull)
		time.Sleep(time.Second)
		check("b", nil, false, nil)
	})
}
