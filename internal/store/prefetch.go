package store

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/base/persistent"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis"
)

// Prefetch implements statemachine.Traits. It loads the objects that the first requests name into
// the CPU's cache, and returns how many requests it has covered. It does not decode the commands:
// nearly all begin with the name of their object, and a wrong guess costs only a lookup.
func (s *Store) Prefetch(requests []api.Request) (covered int) {
	if !s.x.WantsPrefetch() {
		return len(requests)
	}
	names := make([][]byte, 0, persistent.MaxPrefetched)
	for ; covered < len(requests) && len(names) <= cap(names)/2; covered++ {
		command := requests[covered].Command
		d := codec.NewDecoder(command)
		if d.Byte() != byte(redis.KindExec)|execution.RedisBit {
			names = append(names, s.firstName(command))
		} else if watched := d.Uvarint(); watched == 0 {
			for range min(d.Count(1), cap(names)-len(names)) {
				names = append(names, s.firstName(d.Bytes()))
			}
		}
	}
	if len(names) > 1 {
		s.x.Prefetch(names)
	}
	return covered
}

// firstName returns the first field of a command, which is usually a name. As a side effect, it
// selects the command's database. If the commands use different databases, Prefetch therefore looks
// up all names in the last one.
func (s *Store) firstName(command []byte) []byte {
	database, command := operation.SplitDatabase(command)
	s.x.Select(database)
	d := codec.NewDecoder(command)
	d.Byte()
	return d.Bytes()
}
