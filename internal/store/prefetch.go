package store

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Prefetch implements statemachine.Traits. It does not decode the commands: nearly all begin with
// their name, and a wrong guess costs only a lookup.
func (s *Store) Prefetch(requests []api.Request) (covered int) {
	if !s.x.WantsPrefetch() {
		return len(requests)
	}
	names := make([][]byte, 0, persistent.MaxPrefetched)
	for ; covered < len(requests) && len(names) <= cap(names)/2; covered++ {
		command := requests[covered].Command
		d := codec.NewDecoder(command)
		if d.Byte() != byte(redis.KindExec)|statemachine.DialectBit {
			names = append(names, firstName(command))
		} else if watched := d.Uvarint(); watched == 0 {
			for range min(d.Count(1), cap(names)-len(names)) {
				names = append(names, firstName(d.Bytes()))
			}
		}
	}
	if len(names) > 1 {
		s.x.Prefetch(names)
	}
	return covered
}

func firstName(command []byte) []byte {
	d := codec.NewDecoder(command)
	d.Byte()
	return d.Bytes()
}
