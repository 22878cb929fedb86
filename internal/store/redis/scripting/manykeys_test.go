package scripting_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/redis/redistest"
)

func TestScriptCountsTheMemoryOfManyKeys(t *testing.T) {
	for version, want := range map[uint64]execution.Code{
		api.ManyKeysSince - 1: execution.OK,
		api.ManyKeysSince:     execution.Refused,
	} {
		for _, command := range []string{"mget", "exists"} {
			s := redistest.NewStore(t)
			s.Ctx.Version = version
			s.Ctx.Settings.MaxScriptBytes = 1 << 20
			script := redistest.ScriptOf(`local keys = {}
				for i = 1, 6000 do keys[i] = 'k' end
				redis.call('` + command + `', unpack(keys))`)
			if got := s.Do(script).Code; got != want {
				t.Errorf("%s at version %d: got code %d, want %d", command, version, got, want)
			}
		}
	}
}
