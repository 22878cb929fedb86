package wal

import (
	"fmt"
	"strings"
)

// The name of a segment has its generation, which orders the segments and is never used twice, and
// the salt of its checksums. The name is durable before anything is written to the file.
const (
	segmentPrefix = "wal-"
	spareName     = "spare"
	spareTemp     = "spare.tmp"
	reserveName   = "reserve"
	reserveTemp   = "reserve.tmp"
	restartName   = "reserve.next"
)

func segmentName(gen, salt uint64) string {
	return fmt.Sprintf("%s%016x-%016x", segmentPrefix, gen, salt)
}

func parseSegmentName(name string) (gen, salt uint64, ok bool) {
	if !strings.HasPrefix(name, segmentPrefix) {
		return 0, 0, false
	}
	if _, err := fmt.Sscanf(name, segmentPrefix+"%16x-%16x", &gen, &salt); err != nil {
		return 0, 0, false
	}
	return gen, salt, segmentName(gen, salt) == name
}

// IsSegment says whether a file with this name is a part of a log.
func IsSegment(name string) bool {
	_, _, ok := parseSegmentName(name)
	return ok
}

// IsFile says whether a file with this name belongs to a log.
func IsFile(name string) bool {
	switch name {
	case spareName, spareTemp, reserveName, reserveTemp, restartName, MarkName, markTemp:
		return true
	}
	return strings.HasPrefix(name, segmentPrefix)
}

// mix spreads one salt over the generations (splitmix64).
func mix(salt, gen uint64) uint64 {
	z := salt + gen*0x9e3779b97f4a7c15
	z = (z ^ z>>30) * 0xbf58476d1ce4e5b9
	z = (z ^ z>>27) * 0x94d049bb133111eb
	return z ^ z>>31
}
