package warning

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestWarningIsLoggedOncePerOccurrence(t *testing.T) {
	var log strings.Builder
	b := NewBoard(slog.New(slog.NewTextHandler(&log, nil)))
	b.Set(DataNearQuota, "", "81 % full")
	b.Set(DataNearQuota, "", "82 % full")
	b.Set(CertificateExpiring, "", "expires soon")
	if got, want := b.Messages(), []string{"expires soon", "82 % full"}; !slices.Equal(got, want) {
		t.Errorf("messages = %q, want %q", got, want)
	}
	if !b.Clear(DataNearQuota, "") || b.Clear(DataNearQuota, "") {
		t.Error("Clear must report a warning exactly once")
	}
	b.Set(DataNearQuota, "", "85 % full")
	if n := strings.Count(log.String(), "% full"); n != 2 {
		t.Errorf("two occurrences were logged %d times:\n%s", n, &log)
	}
}

func TestWarningOfTwoSubjectsAppearsOnce(t *testing.T) {
	var log strings.Builder
	b := NewBoard(slog.New(slog.NewTextHandler(&log, nil)))
	b.Set(CertificateFileInvalid, "trusted CAs", "ca.pem is empty")
	b.Set(CertificateFileInvalid, "signer", "ca.pem is empty")
	if n := strings.Count(log.String(), "ca.pem"); n != 1 || len(b.Messages()) != 1 {
		t.Errorf("the warning was logged %d times, and the messages are %q", n, b.Messages())
	}
	if b.Clear(CertificateFileInvalid, "trusted CAs"); len(b.Messages()) != 1 {
		t.Errorf("messages = %q, but the other subject still has its warning", b.Messages())
	}
}

func TestDerivedWarningThatHoversIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		b := NewBoard(slog.New(slog.NewTextHandler(&log, nil)))
		nearQuota := []Warning{{DataNearQuota, "80 % full"}}
		for range 10 {
			if all := b.Merge(nearQuota); !slices.Equal(all, nearQuota) || len(b.Merge(nil)) != 0 {
				t.Fatalf("the warnings are %q, and then %q", all, b.Merge(nil))
			}
			time.Sleep(relogAfter / 2)
		}
		time.Sleep(relogAfter)
		b.Merge(nil)
		b.Merge(nearQuota)
		if n := strings.Count(log.String(), "warning=data_near_quota"); n != 2 {
			t.Errorf("two occurrences were logged %d times:\n%s", n, &log)
		}
	})
}
