package scripting_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/store/redis/redistest"
)

// After an outage, the log of an idle cluster lacks the correction of its wall clock.
func TestScriptReadsAtLeadersTime(t *testing.T) {
	s := redistest.NewStore(t)
	s.MustDo(redistest.ScriptOf("return call('set', 'k', 'v', 'ex', 100)"))
	s.Ctx.ReadTime = s.Ctx.LogTime + 10_000
	s.Ctx.ReadCalendar = s.Ctx.Now - s.Ctx.LogTime + 3_600_000
	for expression, want := range map[string]string{
		"tonumber(call('time')[1])": ":1800003610",
		"call('ttl', 'k')":          ":90",
		"call('expiretime', 'k')":   ":1800003700",
	} {
		r := s.MustDo(redistest.ScriptOf("return " + expression))
		if got := strings.TrimSpace(string(r.Values[0])); got != want {
			t.Errorf("%s is %s, want %s", expression, got, want)
		}
	}
}
