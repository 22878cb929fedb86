package planned

import (
	"slices"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// This file has the checks for commands that are idempotent only with some arguments; see
// redis.Command.NotIdempotentIf.

func hasWord(a [][]byte, word string) bool {
	return slices.ContainsFunc(a, func(argument []byte) bool { return redis.Is(argument, word) })
}

// setReportsPrevious reports whether SET has the option GET, or NX without an expiry.
//
// NX with an expiry takes a lock. A second execution changes nothing, and reports the lock as taken
// until it expires, which is safe. An error is not: the workers of Celery and RQ take such locks
// periodically, and exit if that fails.
func setReportsPrevious(a [][]byte) bool {
	options := a[3:]
	if hasWord(options, "get") {
		return true
	}
	for _, expiry := range expiryOptions {
		if hasWord(options, expiry.name) {
			return false
		}
	}
	return hasWord(options, "nx")
}

// zAddIncrements reports whether ZADD has the option INCR.
func zAddIncrements(a [][]byte) bool {
	for a = a[2:]; len(a) > 0 && addOption(a[0]) != 0; a = a[1:] {
		if addOption(a[0]) == redis.Increment {
			return true
		}
	}
	return false
}

// bitFieldIncrements reports whether BITFIELD has the subcommand INCRBY.
func bitFieldIncrements(a [][]byte) bool { return hasWord(a[2:], "incrby") }

// lRemHasCount reports whether LREM removes a limited number of items, and not all that match.
func lRemHasCount(a [][]byte) bool {
	count, _ := redis.ParseInteger(a[2])
	return count != 0
}

// lTrimRemovesAgain reports whether LTRIM does anything but cap a list, as "0 99" and "-100 -1" do.
func lTrimRemovesAgain(a [][]byte) bool {
	start, _ := redis.ParseInteger(a[2])
	stop, _ := redis.ParseInteger(a[3])
	keepsHead := start == 0 && stop >= -1
	keepsTail := start < 0 && stop == -1
	return !keepsHead && !keepsTail
}

// zRemRangeRemovesAgain reports whether ZREMRANGEBYRANK does anything but cap a sorted set, as
// "100 -1" and "0 -101" do.
func zRemRangeRemovesAgain(a [][]byte) bool {
	start, _ := redis.ParseInteger(a[2])
	stop, _ := redis.ParseInteger(a[3])
	keepsLowest := start >= 0 && stop == -1
	keepsHighest := start == 0 && stop < 0
	return !keepsLowest && !keepsHighest
}
