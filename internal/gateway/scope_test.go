package gateway_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
)

// A caller acts only on the requests of its token's name. An admin may also act on those that were
// made without a token, and its own come first.
func TestScopeOfRequestIDs(t *testing.T) {
	on := func(id string) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			fate, e := c.DoOnRequest(s.ctx, api.ParseRequestID("", id))
			if e != c.Err {
				s.t.Errorf("the call has the error %v, and has returned %v", c.Err, e)
			}
			if e == nil {
				c.Result = gateway.Result{}
				s.note(fate.State)
			}
			return e
		})
	}
	const forbidden, own = "forbidden not_applied", "status as root"
	lookUp, fence := gateway.LookUpRequest, gateway.FenceRequest
	writer, admin := calledBy("app", operation.Writer), calledBy("root", operation.Admin)
	key, assigned := on("k"), on("1.2.3")
	absent, applied := finds(api.FateAbsent), finds(api.FateApplied)
	fenced, foreign := finds(api.FateFenced), finds(api.FateForeign)
	stale := func(s *stage) { s.call().Options.Consistency = api.Stale }
	playScenes(t, map[string]scene{
		"write": {plainWrite, given{writer, withKey}, script{{"write as app", succeeds}},
			"ok logged done"},
		"no token": {fence, given{key}, script{{"fence", fenced}}, "ok fenced"},
		"reader":   {lookUp, given{calledBy("r", operation.Reader), key}, nil, forbidden},
		"writer":   {fence, given{writer, key}, script{{"fence as app", fenced}}, "ok fenced"},
		"writer, foreign ID": {lookUp, given{writer, assigned}, script{{"status as app", foreign}},
			forbidden},
		"writer, no leader": {fence, given{writer, key}, script{{"fence as app", leaderless}},
			"no_leader not_applied"},
		"admin, own": {fence, given{admin, key}, script{{own, applied}, {"fence as root", applied}},
			"ok applied"},
		"admin, own with a large reply": {fence, given{admin, key},
			script{{own, tooLarge}, {"fence as root", applied}}, "ok applied"},
		"admin, own and stale": {lookUp, given{admin, stale, key},
			script{{"status stale as root", applied}, {"status stale as root", applied}}, "ok applied"},
		"admin, unscoped": {fence, given{admin, key},
			script{{own, absent}, {"status", applied}, {"fence", applied}}, "ok applied"},
		"admin, neither": {fence, given{admin, key},
			script{{own, absent}, {"status", absent}, {"fence", fenced}, {"fence as root", fenced}},
			"ok fenced"},
		"admin, unscoped one arrives": {fence, given{admin, key},
			script{{own, absent}, {"status", absent}, {"fence", applied}, {"fence", applied}},
			"ok applied"},
		"admin, unscoped fence is forbidden": {fence, given{admin, assigned}, script{{own, absent},
			{"status", absent}, {"fence", refusesInLog(api.CodeForbidden)}, {"fence as root", fenced}},
			"ok fenced"},
		"admin, unscoped fence is lost": {fence, given{admin, key},
			script{{own, absent}, {"status", absent}, {"fence", losesResult}}, "outcome_unknown unknown"},
		"admin, no leader": {fence, given{admin, key}, script{{own, leaderless}},
			"no_leader not_applied"},
	})
}

// A fence's result omits the stored reply, which is then read from the state that has the fence.
func TestScopeOfAStoredReply(t *testing.T) {
	reads := func(op uint64) given {
		return given{doing(func(s *stage, c *gateway.Call) *gateway.Error {
			_, found := c.StoredReply(s.ctx, api.Fate{Result: api.Result{Op: op}}, 9)
			s.note(found)
			return nil
		})}
	}
	const read = "status stale from 9"
	op := gateway.FenceRequest
	playScenes(t, map[string]scene{
		"large": {op, reads(5), script{{read, tooLarge},
			{read + " 1056K holding 1056K", findsReply(api.FateApplied, bigReply)}}, "ok true holding 64K"},
		"of a later request": {op, reads(4), script{{read, finds(api.FateApplied)}}, "ok false"},
	})
}

// Each part of a call needs its role, and each listing is narrowed to the token's prefix.
func TestScopeOfPermissions(t *testing.T) {
	packed := func(parts ...*operation.Description) func(*stage) {
		return func(s *stage) { s.options.Parts = parts }
	}
	watches := func(prefix string) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			narrowed, e := c.AuthorizePrefix(prefix)
			s.note(narrowed)
			return e
		})
	}
	shows := func(token string, required bool) func(*stage) {
		return func(s *stage) {
			s.gateway.SetTokens(only(worker), required)
			s.caller.Principal = s.gateway.Authenticate(token)
		}
	}
	reader, reads := calledBy("r", operation.Reader), script{{"read", succeeds}}
	public := &operation.Description{Read: true, Role: operation.Anyone}
	playScenes(t, map[string]scene{
		"reading parts": {plainRead, given{reader, packed(plainRead)}, reads, "ok done"},
		"writing part": {plainRead, given{reader, packed(plainRead, plainWrite)}, nil,
			"forbidden not_applied"},
		"wide prefix":    {plainRead, given{withToken, watches("j")}, nil, "ok jobs"},
		"foreign prefix": {plainRead, given{withToken, watches("x")}, nil, "forbidden not_applied x"},
		"unknown token":  {plainRead, given{shows("other", true)}, nil, "unauthenticated not_applied"},
		"no role": {plainRead, given{calledBy("", operation.Anyone)}, nil,
			"unauthenticated not_applied"},
		"optional tokens": {plainRead, given{shows("other", false)}, reads, "ok done"},
		"public":          {public, given{shows("", true)}, reads, "ok done"},
	})
}
