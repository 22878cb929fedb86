package jsonvalue

import (
	"regexp"
	"strings"
	"time"
)

// durations are one number with its unit, or several.
var durations = regexp.MustCompile(`^([0-9.]+\s*[a-zµμ]+\s*)+$`)
var duration = regexp.MustCompile(`([0-9.]+)\s*([a-zµμ]+)`)

// units are those that time.ParseDuration does not know, in what it knows.
var units = map[string]struct {
	known string
	times time.Duration
}{
	"msec": {"ms", 1}, "millisecond": {"ms", 1}, "sec": {"s", 1}, "second": {"s", 1}, "min": {"m", 1},
	"minute": {"m", 1}, "hr": {"h", 1}, "hour": {"h", 1}, "d": {"h", 24}, "day": {"h", 24},
}

// ParseDuration takes Go's durations, other spellings of them, as in "10 S" or "2 minutes", and
// plain seconds.
func ParseDuration(s string) (time.Duration, bool) {
	s = strings.ToLower(strings.TrimSpace(s))
	if d, err := time.ParseDuration(s); err == nil {
		return d, true
	}
	if strings.Trim(s, "0123456789.") == "" { // no signs, exponents, infinities
		s += "s"
	}
	if len(s) > 100 || !durations.MatchString(s) {
		return 0, false
	}
	var sum time.Duration
	for _, part := range duration.FindAllStringSubmatch(s, -1) {
		unit, times := part[2], time.Duration(1)
		if u, ok := units[strings.TrimSuffix(unit, "s")]; ok {
			unit, times = u.known, u.times
		}
		d, err := time.ParseDuration(part[1] + unit)
		if err != nil || d > (1<<63-1-sum)/times {
			return 0, false
		}
		sum += d * times
	}
	return sum, true
}
