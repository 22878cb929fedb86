package jsonvalue

import (
	"testing"
	"time"
)

func TestParseTime(t *testing.T) {
	want := time.Date(2030, 1, 31, 9, 0, 0, 0, time.UTC)
	for _, rest := range []string{
		"T09:00:00Z", "t09:00z", " 9:00 UTC", "T10:00+0100", " 10:00:00+01", " 14:30:00.000 +05:30",
		"T04:00:00,000-05:00\n", " 10:00:00 +0100 CET",
	} {
		if got, ok := ParseTime("2030-01-31"+rest, nil); !ok || !got.Equal(want) {
			t.Errorf("%q is read as %v", rest, got)
		}
	}
	for _, rest := range []string{"", " 09:00", "-09:00", " 09:00 EST", "T25:00Z", "T09:00+100"} {
		if got, ok := ParseTime("2030-01-31"+rest, nil); ok {
			t.Errorf("%q is read as %v", rest, got)
		}
	}
	if got, _ := ParseTime("2030-01-31 10:00", time.FixedZone("", 3600)); !got.Equal(want) {
		t.Errorf("a time without a zone is read as %v", got)
	}
}

// FuzzTime checks that ParseTime agrees with the standard library on RFC 3339.
func FuzzTime(f *testing.F) {
	f.Add("2030-01-31T09:00:00.5-03:30")
	f.Fuzz(func(t *testing.T, text string) {
		got, ok := ParseTime(text, nil)
		if want, err := time.Parse(time.RFC3339, text); err == nil && (!ok || !got.Equal(want)) {
			t.Errorf("%q is read as %v", text, got)
		}
	})
}
