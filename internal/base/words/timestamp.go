package words

import "time"

// Timestamp formats a Unix time in ms as RFC 3339 in UTC. It reads no clock and no local zone.
func Timestamp(unixMs int64) string {
	return time.UnixMilli(unixMs).UTC().Format("2006-01-02T15:04:05.000Z")
}
