package stats

import (
	"log/slog"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func TestLimitLogRateAndWarning(t *testing.T) {
	board := warning.NewBoard(slog.New(slog.DiscardHandler))
	l := NewLimitLog(board)
	for _, want := range []struct {
		second      int64
		logs, warns bool
	}{{0, true, false}, {1, false, false}, {9, false, true}, {99, true, true}, {220, true, false}} {
		now := time.Unix(want.second, 0)
		l.EndSeries(now)
		_, logs := l.Add(redis.NameLimit, now)
		if warns := len(board.Messages()) > 0; logs != want.logs || warns != want.warns {
			t.Errorf("logs %t and warns %t, want %+v", logs, warns, want)
		}
	}
}
