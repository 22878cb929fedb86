package main

import (
	"strings"
	"testing"
)

func TestRateFlagAcceptsWhatPeopleWrite(t *testing.T) {
	for text, want := range map[string]string{
		"20/s": "20/1s", "100/min": "100/1m", "100/1m": "100/1m", "5000/h": "5000/1h",
		" 10 / Second ": "10/1s", "100 per minute": "100/1m", "3/2 hours": "3/2h", "1/day": "1/24h",
		"5/90s": "5/1m30s", "5/10m": "5/10m", "5/70m": "5/1h10m", "7/30": "7/30s", "1/1500us": "1/2ms",
		"1000000/ms": "1000000/1ms", "none": "", "0": "",
	} {
		rate := rateFlag{count: 1}
		if err := rate.Set(text); err != nil || rate.String() != want {
			t.Errorf("%q is %q, %v; want %q", text, rate.String(), err, want)
		}
	}
}

func TestRateFlagNamesTheMistake(t *testing.T) {
	for want, mistakes := range map[string][]string{
		"such as 20/s":   {"", "100", "100/", "/s", "0.5/s", "1,000/h", "5/week", "5/s/s"},
		"drystone pause": {"0/s"},
		"1 to 1000000":   {"-1/s", "1000001/s", "99999999999999999999/s"},
		"1ms to 24h":     {"1/25h", "1/0s", "1/-1s", "1/us"},
	} {
		for _, text := range mistakes {
			if err := new(rateFlag).Set(text); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", text, err, want)
			}
		}
	}
}

// FuzzRate checks that each accepted rate is printed in a form that means the same.
func FuzzRate(f *testing.F) {
	f.Add("100", "min")
	f.Add("7", "1h 30.5s")
	f.Fuzz(func(t *testing.T, count, period string) {
		var first, second rateFlag
		if _, isValid := parsePeriod(period); !isValid || first.Set(count+"/"+period) != nil {
			return
		}
		if err := second.Set(first.String()); err != nil || second != first {
			t.Errorf("%+v is printed as %q, which is %+v, %v", first, first.String(), second, err)
		}
	})
}
