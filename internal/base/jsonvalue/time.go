package jsonvalue

import (
	"cmp"
	"regexp"
	"strings"
	"time"
)

// typedTime matches a date, hours and minutes, seconds, and a zone's name or offset. Go and date(1)
// can print an abbreviation after the offset.
var typedTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:(?:T| +)(\d?\d:\d\d)(:\d\d(?:[.,]\d+)?)?)?` +
	` *(?:(Z|UTC|GMT)|([+-]\d\d)(?::?(\d\d))?(?: [A-Z]{3,5})?)?$`)

// ParseTime parses RFC 3339 as people type it: in either case, with a space for the T, without
// seconds, and with a zone such as Z, UTC, +01, +0100 or +01:00. A time without a zone is in
// defaultZone, or is invalid if that is nil.
func ParseTime(text string, defaultZone *time.Location) (_ time.Time, ok bool) {
	m := typedTime.FindStringSubmatch(strings.ToUpper(strings.TrimSpace(text)))
	if m == nil {
		return time.Time{}, false
	}
	date, clock, seconds, utc, zoneHours, zoneMinutes := m[1], m[2], m[3], m[4], m[5], m[6]
	layout, text := time.RFC3339, date+"T"+cmp.Or(clock, "00:00")+cmp.Or(seconds, ":00")
	switch {
	case utc != "":
		text += "Z"
	// An offset needs a time of day: in 2030-01-31-09:00, the 09:00 is more likely a time than a zone.
	case zoneHours != "" && clock != "":
		text += zoneHours + ":" + cmp.Or(zoneMinutes, "00")
	case zoneHours == "" && defaultZone != nil:
		layout = "2006-01-02T15:04:05"
	default:
		return time.Time{}, false
	}
	t, err := time.ParseInLocation(layout, text, cmp.Or(defaultZone, time.UTC))
	return t, err == nil
}
