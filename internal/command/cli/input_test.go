package cli

import (
	"errors"
	"strings"
	"testing"
)

// FuzzParseTime checks that an invalid time is a usage error that names its flag.
func FuzzParseTime(f *testing.F) {
	for _, text := range []string{"", "09:00", "2030-01-31T09:00", "2030-01-31 09:00:00 +0100"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, err := ParseTime("at", text, "")
		if err == nil {
			return
		}
		var usage *Failure
		if !errors.As(err, &usage) || usage.Status != ExitUsage || !strings.Contains(usage.Text, "--at") {
			t.Errorf("%q is refused with %#v", text, err)
		}
	})
}
