package systemd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStartOutlastsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		deadline := begin.Add(time.Second)
		started := make(chan struct{})
		time.AfterFunc(time.Hour, func() { close(started) })
		var readyAfter time.Duration
		err := reportStart(t.Context(), started, func(message string) error {
			if time.Now().After(deadline) {
				t.Fatalf("the start timed out after %v", deadline.Sub(begin))
			}
			var micros int64
			if _, err := fmt.Sscanf(message, "EXTEND_TIMEOUT_USEC=%d", &micros); err == nil {
				deadline = time.Now().Add(time.Duration(micros) * time.Microsecond)
			}
			if strings.Contains(message, "READY=1") {
				readyAfter = time.Since(begin)
			}
			return nil
		})
		if err != nil || readyAfter != time.Hour {
			t.Errorf("ready after %v with error %v, want 1h", readyAfter, err)
		}
	})
}

func TestStartFailureIsNotReady(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	reportStart(ctx, nil, func(message string) error {
		if strings.Contains(message, "READY") {
			t.Errorf("sent %q", message)
		}
		return nil
	})
}
