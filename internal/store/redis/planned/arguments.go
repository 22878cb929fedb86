package planned

import (
	"bytes"
	"math"
	"slices"
	"strconv"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// failIf defers an argument error until the type of name is known, because Redis checks some
// arguments only after it has found the key. If the plan has failed with a ReplyError, failIf
// clears it and adds a read of name. The reply is then the original error if the object has the
// wanted type, WRONGTYPE if it has another type, and the output of absent if it does not exist.
func failIf(p *redis.Plan, name []byte, wanted keyspace.Type, absent func(redis.ReplyWriter)) {
	invalid, ok := p.Err.(redis.ReplyError)
	if !ok || redis.LimitOfError(invalid) != "" && (p.Script == nil || p.Script.AbortsAtLimits()) {
		return
	}
	p.Err = nil
	redis.AddStep(p, redis.Describe{Name: p.StringOf(name)}, func(f *redis.Formatter) {
		switch r := f.Next(); {
		case f.Failed(r):
		case r.Object.Type == 0:
			absent(f.ReplyWriter)
		case r.Object.Type == wanted:
			f.Error(string(invalid))
		default:
			f.Error(redis.ErrWrongType)
		}
	})
}

// checkTypesFirst defers a plan's argument error until the types of several keys are known, as
// failIf does for one key. The reply is WRONGTYPE if one of the names exists with a type that is
// not in wanted, and otherwise the plan's original error.
func checkTypesFirst(p *redis.Plan, names [][]byte, wanted ...keyspace.Type) {
	invalid, ok := p.Err.(redis.ReplyError)
	if !ok || len(names) > redis.MaxMembers {
		return
	}
	format := func(f *redis.Formatter) {
		text := string(invalid)
		for f.Left() > 0 {
			if o := f.Next().Object; o != nil && o.Type != 0 && !slices.Contains(wanted, o.Type) {
				text = redis.ErrWrongType
			}
		}
		f.Error(text)
	}
	p.Err = nil
	for _, name := range names {
		redis.AddStep(p, redis.Describe{Name: p.StringOf(name)}, format)
	}
}

// readTimeout reads the timeout of a blocking command, in seconds.
func readTimeout(p *redis.Plan, argument []byte) {
	seconds, err := strconv.ParseFloat(string(argument), 64)
	switch {
	case err != nil || math.IsNaN(seconds) || bytes.ContainsRune(argument, '_'):
		p.Fail(redis.ReplyError("ERR timeout is not a float or out of range"))
	case seconds < 0:
		p.Fail(redis.ReplyError("ERR timeout is negative"))
	case seconds*1000 > math.MaxInt64:
		p.Fail(redis.ReplyError("ERR timeout is out of range"))
	case seconds == 0 || seconds > redis.ForeverMs/1000:
		p.WaitMs = redis.ForeverMs
	default:
		p.WaitMs = int64(math.Ceil(seconds * 1000))
	}
	p.Blocks = true
}

// timeUnit describes a time argument: whether it is relative or absolute, and its unit in ms.
type timeUnit struct {
	mode redis.ExpiryMode
	ms   int64
}

var (
	inSeconds      = timeUnit{redis.After, 1000}
	inMilliseconds = timeUnit{redis.After, 1}
	atSecond       = timeUnit{redis.At, 1000}
	atMillisecond  = timeUnit{redis.At, 1}
)

// readExpiry parses a time argument in the given unit. It fails the plan if the number is below
// minimum, or if it overflows when converted to a Unix time in ms.
func readExpiry(p *redis.Plan, unit timeUnit, argument []byte, minimum int64) redis.Expiry {
	n, maximum := p.Integer(argument), int64(math.MaxInt64)
	if unit.mode == redis.After {
		maximum -= p.Caller.UnixMs()
	}
	if n < minimum || n > maximum/unit.ms || n < math.MinInt64/unit.ms {
		p.Fail(redis.ReplyError("ERR invalid expire time in '" + p.Name + "' command"))
	}
	return redis.Expiry{Mode: unit.mode, Ms: n * unit.ms}
}
