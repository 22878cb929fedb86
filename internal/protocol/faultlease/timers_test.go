package faultlease

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestLeaseLastsFromItsLastRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		undone := make(chan string, 10)
		timers := NewTimers(func(lease string) { undone <- lease })
		wantAfter := func(d time.Duration, want string) {
			t.Helper()
			time.Sleep(d)
			synctest.Wait()
			var got []string
			for len(undone) > 0 {
				got = append(got, <-undone)
			}
			if strings.Join(got, " ") != want {
				t.Errorf("the leases %q have ended, want %q", got, want)
			}
		}
		for _, lease := range []string{"abandoned", "renewed", "reused", "ended"} {
			timers.Start(lease)
		}
		timers.Renew("unknown")
		timers.End("ended")
		wantAfter(time.Second, "ended")
		timers.Renew("renewed")
		wantAfter(time.Second, "")
		timers.Start("reused")
		wantAfter(Duration-2*time.Second, "abandoned")
		timers.Renew("abandoned")
		wantAfter(time.Second, "renewed")
		wantAfter(time.Second, "reused")
		wantAfter(2*Duration, "")
	})
}
