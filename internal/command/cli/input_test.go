package cli

import (
	"errors"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestIntegerFlagErrors(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.Int("int", 0, "")
	flags.Int64("int64", 0, "")
	flags.Uint64("uint64", 0, "")
	flags.VisitAll(func(f *pflag.Flag) {
		RelaxFlag(f, false)
		for text, want := range map[string]string{
			"18446744073709551616": "the number is out of range",
			"many":                 "must be a whole number",
		} {
			if got := FormatValueError(f, f.Value.Set(text)); got != want {
				t.Errorf("--%s %s: got %q, want %q", f.Name, text, got, want)
			}
		}
	})
}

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
