package client

import (
	"testing"
	"time"
)

func TestSuspensionIsReadAgainOnceTheClockMoves(t *testing.T) {
	for _, moved := range []time.Duration{time.Millisecond, -time.Hour} {
		lastSuspension.Store(&suspensionReading{time.Now().Add(-moved).UnixMilli(), -1})
		if timeSuspended() < 0 {
			t.Errorf("a reading still holds after the wall clock has moved by %v", moved)
		}
	}
}
