package gateway_test

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// advising notes whether the error of a call gives a piece of advice.
func advising(advice string) func(*stage) {
	return doing(func(s *stage, c *gateway.Call) *gateway.Error {
		e := c.Do(s.ctx)
		if e != nil && strings.Contains(e.Next, advice) {
			s.note("advised")
		}
		return e
	})
}

var panicsAfterwards = doing(func(s *stage, c *gateway.Call) *gateway.Error {
	c.Do(s.ctx)
	return c.PanicError()
})

// An unknown outcome is safe to retry only if the retry cannot apply the write again. Otherwise its
// status is 409, which no HTTP library retries.
func TestOutcomeUnknown(t *testing.T) {
	const safe, unsafe = "outcome_unknown unknown", "outcome_unknown unknown unsafe 409"
	lost := script{{"write", losesResult}}
	retriedByID := func(s *stage) { s.call().RetriedByID = true }
	playScenes(t, map[string]scene{
		"key": {plainWrite, given{withKey, advising("same Idempotency-Key")}, lost,
			safe + " advised"},
		"session":     {plainWrite, given{inSession, advising("/4%2F2/fence")}, lost, safe + " advised"},
		"idempotent":  {&operation.Description{Idempotent: true}, nil, lost, safe},
		"no identity": {plainWrite, given{advising("Key 1.2.3")}, lost, unsafe + " advised"},
		"no identity, and an ID that was shown earlier": {plainWrite,
			given{func(s *stage) { s.call().ID() }, advising("Key 1.2.3")}, lost, unsafe + " advised"},
		"retried by its ID": {plainWrite, given{retriedByID}, lost, safe},
		"retried by its key": {plainWrite, given{retriedByID, withKey, advising("/k/fence")}, lost,
			safe + " advised"},
		"at the deadline": {plainWrite, given{withKey}, script{{"write", atLimit(losesResult)}},
			safe + " after 9.95s"},
		"panic after the write": {plainWrite, given{panicsAfterwards}, script{{"write", succeeds}},
			unsafe},
		"panic without a request ID": {plainWrite, given{panicsAfterwards},
			script{{"write", leaderless}}, unsafe},
		"panic after a wait": {serviceTake, given{panicsAfterwards},
			script{{"write try blocking", notReady}}, "internal not_applied"},
		"panic after a read": {plainRead, given{panicsAfterwards}, script{{"read", succeeds}},
			"internal not_applied"},
	})
}

// A refusal is not_applied, unless an earlier attempt of the same write may have been applied and
// the cluster can no longer tell.
func TestOutcomeOfRefusals(t *testing.T) {
	refused := func(code api.Code) script { return script{{"write", refusesInLog(code)}} }
	forgotten, expired := refused(api.CodeReplyForgotten), refused(api.CodeSessionExpired)
	batch := &operation.Description{RequestKind: api.CommandList}
	playScenes(t, map[string]scene{
		"none":      {plainWrite, nil, script{{"write", succeeds}}, "ok logged done"},
		"no leader": {plainWrite, nil, script{{"write", leaderless}}, "no_leader not_applied"},
		"no status": {plainWrite, given{statusFails}, script{{"write", leaderless}},
			"no_leader not_applied"},
		"fenced":     {plainWrite, given{withKey}, refused(api.CodeFenced), "fenced not_applied"},
		"overload":   {plainWrite, nil, refused(api.CodeOverload), "overload not_applied"},
		"reused key": {plainWrite, given{withKey}, refused(api.CodeKeyReused), "key_reused not_applied"},
		"reused number": {plainWrite, given{inSession}, refused(api.CodeKeyReused),
			"key_reused not_applied"},
		"full window": {plainWrite, given{inSession}, refused(api.CodeWindowFull),
			"window_full not_applied"},
		"fenced number": {plainWrite, given{inSession}, refused(api.CodeFenced),
			"fenced not_applied"},
		"forgotten key":       {plainWrite, given{withKey}, forgotten, "reply_forgotten unknown"},
		"acknowledged number": {plainWrite, given{inSession}, forgotten, "reply_forgotten not_applied"},
		"expired session":     {plainWrite, given{inSession}, expired, "session_expired unknown"},
		"expired keepalive":   {gateway.KeepSession, nil, expired, "session_expired not_applied"},
		"fence in an expired session": {gateway.FenceRequest, nil,
			script{{"fence", refusesInLog(api.CodeSessionExpired)}}, "session_expired not_applied"},
		"by the service": {serviceWrite, nil, script{{"write", replies("error")}},
			"sold_out not_applied"},
		"batch": {batch, nil, script{{"write", succeeds}}, "ok logged done"},
		"batch without its results": {batch, nil, script{{"write", replies("")}},
			"results_withheld applied unsafe 409"},
	})
}

// A read that fails at a node which lacks its min_index says so.
func TestOutcomeOfReads(t *testing.T) {
	from := func(index uint64, consistency api.Consistency) func(*stage) {
		return func(s *stage) {
			s.call().Options = api.ReadOptions{MinIndex: index, Consistency: consistency}
		}
	}
	playScenes(t, map[string]scene{
		"served": {plainRead, nil, script{{"read", succeeds}}, "ok done"},
		"behind": {plainRead, given{from(8, api.Linearizable)}, script{{"read from 8", leaderless}},
			"behind not_applied"},
		"not behind": {plainRead, given{from(7, api.Linearizable)}, script{{"read from 7", leaderless}},
			"no_leader not_applied"},
		"behind without a leader": {plainRead, given{leaderIsGone, from(8, api.Linearizable)},
			script{{"read from 8", leaderless}}, "no_leader not_applied"},
		"stale and behind": {plainRead, given{leaderIsGone, from(8, api.Stale)},
			script{{"read stale from 8", leaderless}}, "behind not_applied"},
		"behind and draining": {plainRead, given{from(8, api.Linearizable)},
			script{{"read from 8", refuses(api.CodeDraining)}}, "draining not_applied"},
	})
}

// Clients take no_space as final, so a write gets it only if it is certainly no retry of an applied
// write.
func TestOutcomeWithoutSpace(t *testing.T) {
	const final, replayed = "no_space not_applied", "ok logged replayed first"
	full, absent, applied := refuses(api.CodeNoSpace), finds(api.FateAbsent), finds(api.FateApplied)
	key, quota := given{withKey}, given{quotaIsHit, withKey}
	makeRoom := func(s *stage) { s.atQuota = false }
	playScenes(t, map[string]scene{
		"disk, no identity": {plainWrite, nil, script{{"write", full}}, final},
		"disk, new key":     {plainWrite, key, script{{"write", full}, {"lookup", absent}}, final},
		"disk, retry":       {plainWrite, key, script{{"write", full}, {"lookup", applied}}, replayed},
		"disk, retry in a session": {plainWrite, given{inSession},
			script{{"write", full}, {"lookup", applied}}, replayed},
		"disk, retry with a large reply": {plainWrite, key, script{{"write", full}, {"lookup", tooLarge},
			{"lookup 1056K holding 1056K", findsReply(api.FateApplied, bigReply)}},
			"ok logged replayed large holding 64K"},
		"disk, failed lookup": {plainWrite, key, script{{"write", full}, {"lookup", leaderless}},
			"no_leader not_applied"},
		"disk, retry of a blocking pop": {blockingPop, given{withKey, waitsAMinute},
			script{{"write blocking 32K", full}, {"lookup", applied}}, replayed},
		"disk, retry of a service's blocking write": {serviceTake, key,
			script{{"write try blocking", full}, {"lookup", applied}}, replayed},
		"refused in the log": {plainWrite, key, script{{"write", refusesInLog(api.CodeNoSpace)}}, final},

		"quota, new key": {plainWrite, quota, script{{"lookup", absent}}, final},
		"quota, retry": {plainWrite, quota, script{{"lookup", applied}, {"write", succeeds}},
			"ok logged done"},
		"quota, retry with a large reply": {plainWrite, quota,
			script{{"lookup", tooLarge}, {"write", succeeds}}, "ok logged done"},
		"quota, failed lookup": {plainWrite, quota, script{{"lookup", atLimit(leaderless)}},
			"no_leader not_applied after 4.975s"},
		"quota, room since": {plainWrite, quota,
			script{{"lookup", meanwhile(makeRoom, absent)}, {"write", succeeds}}, "ok logged done"},
		"quota, read":          {plainRead, quota, script{{"read", succeeds}}, "ok done"},
		"quota, freeing write": {takingWrite, quota, script{{"write 32K", succeeds}}, "ok logged done"},
		"quota, judged write": {&operation.Description{Judged: true}, quota, script{{"write", succeeds}},
			"ok logged done"},
	})
}

// A change of the members is safe to retry. A transfer of leadership without a target is not.
func TestOutcomeOfAdministration(t *testing.T) {
	op := &operation.Description{Role: operation.Admin}
	asks := func(kind api.AdminOp, id uint64, code api.Code, outcome api.Outcome) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			s.adminReply = api.AdminReply{Code: code, Outcome: outcome}
			_, e := c.Administer(s.ctx, api.AdminRequest{Op: kind, Node: id})
			if c.Submitted() {
				s.note("sent")
			}
			return e
		})
	}
	remove := asks(api.AdminRemove, 2, "", api.Applied)
	playScenes(t, map[string]scene{
		"list":      {op, given{asks(api.AdminList, 0, "", api.Applied)}, nil, "ok"},
		"applied":   {op, given{remove}, nil, "ok sent"},
		"forbidden": {op, given{calledBy("w", operation.Writer), remove}, nil, "forbidden not_applied"},
		"refused": {op, given{asks(api.AdminRemove, 2, api.CodeNoLeader, api.NotApplied)}, nil,
			"no_leader not_applied sent"},
		"unknown": {op, given{asks(api.AdminRemove, 2, api.CodeNoLeader, api.Unknown)}, nil,
			"no_leader unknown sent"},
		"unknown transfer to a node": {op,
			given{asks(api.AdminTransfer, 2, api.CodeNoLeader, api.Unknown)}, nil, "no_leader unknown sent"},
		"unknown transfer": {op, given{asks(api.AdminTransfer, 0, api.CodeNoLeader, api.Unknown)}, nil,
			"no_leader unknown unsafe 409 sent"},
	})
}

func (s *stage) freeze(context.Context) (io.WriterTo, error) {
	return strings.NewReader("backup"), s.freezeErr
}

// A backup or an export has every acknowledged write, and holds a slot only until its release.
func TestOutcomeOfFreezing(t *testing.T) {
	freeSlots := func(s *stage, use gateway.FrozenUse) int {
		releases := holdAll(s.t, s.gateway, use)
		for _, release := range releases {
			release()
		}
		return len(releases)
	}
	freezing := func(use gateway.FrozenUse) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) (e *gateway.Error) {
			free := freeSlots(s, use)
			var release func()
			var backup io.WriterTo
			if use == gateway.ForExport {
				release, e = c.FreezeExport(s.ctx)
			} else {
				backup, release, e = c.FreezeBackup(s.ctx)
			}
			if r := c.Result; r.LogTime > 0 {
				s.note(fmt.Sprintf("at %d+%d", r.LogTime, r.Calendar))
			}
			if backup != nil {
				s.note("frozen")
			}
			if e == nil {
				release()
			}
			if freeSlots(s, use) != free {
				s.t.Error("a slot was not released")
			}
			return e
		})
	}
	op, backup, export := gateway.Backup, freezing(gateway.ForBackup), freezing(gateway.ForExport)
	reader := calledBy("r", operation.Reader)
	caughtUp := script{{"settings", succeeds}, {"settings stale from 7", succeeds}}
	busy := func(s *stage) {
		holdAll(s.t, s.gateway, gateway.ForBackup)
		holdAll(s.t, s.gateway, gateway.ForExport)
	}
	timed := func(_ *stage, _ context.Context, a *node.Attempt) {
		a.Read.Result = api.ReadResult{Index: 7, LogTime: 10, Calendar: 20}
	}
	stopped := func(s *stage) { s.freezeErr = io.ErrClosedPipe }
	playScenes(t, map[string]scene{
		"backup": {op, given{backup}, caughtUp, "ok frozen"},
		"backup, awaited": {op, given{awaitsResult, backup},
			script{{"settings awaited", leaderless}}, "no_leader not_applied"},
		"export, with the leader's time": {op, given{export},
			script{{"settings", timed}, {"view stale from 7", succeeds}}, "ok done at 10+20"},
		"backup, reader":   {op, given{reader, backup}, nil, "forbidden not_applied"},
		"backup, no slot":  {op, given{busy, backup}, nil, "overload not_applied after 4.975s"},
		"backup, shutdown": {op, given{stopped, backup}, caughtUp, "draining not_applied"},
		"backup, behind": {op, given{backup},
			script{{"settings", succeeds}, {"settings stale from 7", leaderless}}, "no_leader not_applied"},
		"export": {op, given{export}, script{{"settings", succeeds}, {"view stale from 7", succeeds}},
			"ok done"},
		"export, reader":  {op, given{reader, export}, nil, "forbidden not_applied"},
		"export, no slot": {op, given{busy, export}, nil, "overload not_applied after 4.975s"},
		"export, no leader": {op, given{export}, script{{"settings", leaderless}},
			"no_leader not_applied"},
	})
}

// A node is ready only if it has a leader and has caught up.
func TestOutcomeOfReadinessChecks(t *testing.T) {
	check := doing(func(s *stage, _ *gateway.Call) *gateway.Error {
		return s.gateway.CheckReady(s.ctx)
	})
	unready := func(code string, state func(*stage)) scene {
		return scene{plainRead, given{state, check}, nil, code + " not_applied"}
	}
	playScenes(t, map[string]scene{
		"ready": {plainRead, given{check}, script{{"settings stale", succeeds}}, "ok"},
		"replaying": {plainRead, given{check}, script{{"settings stale", leaderless}},
			"behind not_applied"},
		"draining":    unready("draining", drains),
		"stopped":     unready("internal", statusFails),
		"starting":    unready("bootstrapping", withHealth(api.HealthBootstrapping)),
		"quarantined": unready("quarantined", withHealth(api.HealthQuarantined)),
		"outdated":    unready("quarantined", withHealth(api.HealthNeedsUpgrade)),
		"no leader":   unready("no_leader", leaderIsGone),
		"restarted":   unready("behind", func(s *stage) { s.status.StaleMs = api.NeverHeardMs }),
		"stale":       unready("behind", func(s *stage) { s.status.SilentMs, s.status.StaleMs = 1, 2 }),
		"slow":        unready("behind", func(s *stage) { s.status.LagMs = 1 }),
	})
}

// The status waits for an index, and shows the digest of the tokens only to an admin.
func TestOutcomeOfStatus(t *testing.T) {
	status := func(applied uint64) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			s.gateway.SetTokens(only(worker), true)
			s.status.Flags = map[string]string{"dir": "data"}
			status, e := c.Status(s.ctx, applied)
			if e == nil {
				s.note(len(status.Flags) > 0)
				s.note(status.TokensDigest != "")
			}
			return e
		})
	}
	playScenes(t, map[string]scene{
		"admin":    {plainRead, given{status(7)}, nil, "ok true true"},
		"writer":   {plainRead, given{calledBy("w", operation.Writer), status(0)}, nil, "ok false false"},
		"behind":   {plainRead, given{status(8)}, nil, "behind not_applied after 9.95s"},
		"stopped":  {plainRead, given{statusFails, status(0)}, nil, "internal not_applied"},
		"draining": {plainRead, given{statusFails, drains, status(8)}, nil, "draining not_applied"},
	})
}

// A network client may have half-closed its connection, and still gets the result of its write.
func TestOutcomeWhenTheCallerLeaves(t *testing.T) {
	leaving, slow := after(time.Second, leaves), script{{"write", atLimit(succeeds)}}
	withdraws := func(s *stage) { s.options.WithdrawAfter = time.Second }
	const cancelled = "deadline_passed not_applied after 1s"
	playScenes(t, map[string]scene{
		"network":    {plainWrite, given{leaving}, slow, "ok logged done after 9.95s"},
		"in process": {plainWrite, given{inProcess, leaving}, slow, cancelled},
		"withdrawn":  {plainWrite, given{withdraws, leaving}, slow, cancelled},
	})
}

func awaitsResult(s *stage) { s.call().AwaitsResult = true }

// The node learns how long a caller waits for a result, and who gets a result that comes later. An
// item whose reply was not delivered would otherwise be lost.
func TestOutcomeThatComesLate(t *testing.T) {
	putsBack := func(s *stage) { s.options.PutsBack = true }
	follows := func(s *stage) { s.options.LateResult = func(api.Result) {} }
	twice := doing(func(s *stage, c *gateway.Call) *gateway.Error {
		c.Do(s.ctx)
		return c.Do(s.ctx)
	})
	const done = "ok logged done"
	playScenes(t, map[string]scene{
		"awaited read":  {plainRead, given{awaitsResult}, script{{"read awaited", succeeds}}, "ok done"},
		"awaited write": {plainWrite, given{awaitsResult}, script{{"write awaited", succeeds}}, done},
		"late result":   {plainWrite, given{follows}, script{{"write followed", succeeds}}, done},
		"returned item": {plainWrite, given{putsBack}, script{{"write putting back", succeeds}}, done},
		"second attempt": {plainWrite, given{twice}, script{{"write", leaderless}, {"write", succeeds}},
			done},
	})
}

// A stored reply gives the result or the error that the first caller got.
func TestOutcomeOfAStoredReply(t *testing.T) {
	service := gateway.Application{Operations: []*operation.Description{serviceWrite}}
	if result, e, ok := service.FormatStored(api.Result{Reply: []byte("1")}); !ok || e != nil ||
		string(result) != "1" {
		t.Errorf("a result gives %q, %v, %v", result, e, ok)
	}
	if _, e, ok := service.FormatStored(api.Result{Reply: []byte("error")}); !ok || e == nil ||
		e.Code != "sold_out" || e.Outcome != gateway.NotApplied {
		t.Errorf("a refusal gives %v, %v", e, ok)
	}
	if _, _, ok := new(gateway.Application).FormatStored(api.Result{}); ok {
		t.Error("a reply of the store is taken for a service's")
	}
}
