package nodeconfig

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
)

// byteSize is a flag value such as 64MiB. Units are case-insensitive. KiB and K mean 1024 bytes, as
// in dd and docker; kB means 1000.
type byteSize int64

type sizeUnit struct {
	suffix string
	bytes  int64
}

var sizeUnits = []sizeUnit{
	{"KiB", 1 << 10}, {"MiB", 1 << 20}, {"GiB", 1 << 30}, {"TiB", 1 << 40},
	{"K", 1 << 10}, {"M", 1 << 20}, {"G", 1 << 30}, {"T", 1 << 40},
	{"kB", 1e3}, {"MB", 1e6}, {"GB", 1e9}, {"TB", 1e12}, {"B", 1}, {"bytes", 1},
}

func (s *byteSize) Set(text string) error {
	invalid := errors.New("must be a number of bytes, or an integer with a unit such as 64MiB")
	number := strings.TrimSpace(text)
	unit := ""
	if i := strings.IndexFunc(number, func(r rune) bool { return r < '0' || r > '9' }); i >= 0 {
		number, unit = number[:i], strings.TrimSpace(number[i:])
	}
	n, err := strconv.ParseInt(number, 10, 64)
	if errors.Is(err, strconv.ErrSyntax) {
		return invalid
	}
	times := int64(1)
	if unit != "" {
		i := slices.IndexFunc(sizeUnits, func(u sizeUnit) bool {
			return strings.EqualFold(u.suffix, unit)
		})
		if i < 0 {
			return invalid
		}
		times = sizeUnits[i].bytes
	}
	if err != nil || n > math.MaxInt64/times {
		return errors.New("value out of range")
	}
	*s = byteSize(n * times)
	return nil
}

// String formats the size in the largest binary unit that divides it exactly.
func (s *byteSize) String() string {
	n := int64(*s)
	for i := 3; i >= 0; i-- {
		if u := sizeUnits[i]; n >= u.bytes && n%u.bytes == 0 {
			return strconv.FormatInt(n/u.bytes, 10) + u.suffix
		}
	}
	return strconv.FormatInt(n, 10)
}

func (s *byteSize) Type() string { return "SIZE" }
