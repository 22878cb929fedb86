package gateway_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// A body above 32 KiB counts three times, from its first large buffer until the call finishes.
func TestBudgetOfBodies(t *testing.T) {
	claims := func(size, total int64) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			return c.ClaimBody(s.ctx, size, total)
		})
	}
	op, upload := plainWrite, claims(64<<10, 1<<20)
	queues := func(s *stage) { s.options.QueuesForMemory = true }
	playScenes(t, map[string]scene{
		"small":           {op, given{budgetIsFull, claims(32<<10, 32<<10)}, nil, "ok"},
		"partial":         {op, given{upload}, nil, "ok holding 192K"},
		"memory is short": {op, given{othersHold(32 << 20), upload}, nil, "ok holding 3072K"},
		"memory is freed": {op, given{othersHoldFor(time.Second, 64<<20), upload}, nil,
			"ok holding 3072K after 1s"},
		"no memory": {op, given{withBody, budgetIsFull, claims(1<<20, 1<<20)}, nil,
			"overload not_applied after 4.975s"},
		"shutdown": {op, given{budgetIsFull, after(time.Second, drains), upload}, nil,
			"draining not_applied after 1s"},
		"stalled queue": {op, given{budgetIsFull, queues, upload}, nil, "overload not_applied after 2s"},
		"shutdown in the queue": {op, given{budgetIsFull, queues, after(time.Second, drains), upload},
			nil, "draining not_applied after 1s"},
		"held during the write": {op, given{withBody}, script{{"write holding 192K", succeeds}},
			"ok logged done holding 192K"},
		"small, and held": {op, given{func(s *stage) { s.call().HoldBody(32 << 10) }},
			script{{"write", succeeds}}, "ok logged done"},
	})
}

// A reply above 32 KiB is reserved before it is made: first one value, and then 16 MiB.
func TestBudgetOfReplies(t *testing.T) {
	const value, largest = "read 1056K holding 1056K", "read any holding 16384K"
	queues := func(s *stage) { s.options.QueuesForMemory = true }
	scriptBytes := func(s *stage) { s.status.Settings.MaxScriptBytes = 128 << 20 }
	predicted := predictsLargeReply(serviceWrite, "write")
	smallEarlier := predictsReply(serviceWrite, "write", bigReply[:32<<10])
	crowded := func(s *stage) {
		budgetIsFull(s)
		after(time.Second, notesHeld)(s)
	}
	playScenes(t, map[string]scene{
		"small": {plainRead, nil, script{{"read", replies(bigReply[:32<<10])}}, "ok large"},
		"largest": {plainRead, nil,
			script{{"read", tooLarge}, {value, tooLarge}, {largest, replies(bigReply)}},
			"ok large holding 64K"},
		"beyond every limit": {plainRead, nil,
			script{{"read", tooLarge}, {value, tooLarge}, {largest, tooLarge}}, "large_reply not_applied"},
		"of a Redis write": {redisTake, given{scriptBytes}, script{{"write 32K", tooLarge},
			{"write 1056K holding 1056K", tooLarge}, {"write any holding 32768K", succeeds}},
			"ok logged done"},
		"of a read, whatever a script may return": {plainRead, given{scriptBytes},
			script{{"read", tooLarge}, {value, tooLarge}, {largest, succeeds}}, "ok done"},
		"the smaller claim is released first": {plainRead, nil,
			script{{"read", tooLarge}, {value, meanwhile(crowded, tooLarge)}},
			"overload not_applied waited after 4.975s"},
		"predicted to be small": {serviceWrite, given{smallEarlier}, script{{"write", succeeds}},
			"ok logged done"},
		"beside a body": {takingWrite, given{withBody},
			script{{"write 32K holding 192K", tooLarge}, {"write 1056K holding 1248K", replies(bigReply)}},
			"ok logged large holding 256K"},
		"no memory": {takingWrite, given{budgetIsFull}, script{{"write 32K", tooLarge}},
			"overload not_applied after 4.975s"},
		"the wait counts against the timeout": {plainRead,
			nil, script{{"read", meanwhile(othersHoldFor(time.Second, 64<<20), tooLarge)},
				{value, atLimit(leaderless)}}, "no_leader not_applied after 9.95s"},
		"the queue does not": {plainRead,
			given{queues}, script{{"read", meanwhile(othersHoldFor(time.Second, 64<<20), tooLarge)},
				{value, atLimit(leaderless)}}, "no_leader not_applied after 10.95s"},
		"with its JSON": {serviceWrite, nil, script{{"write", replies(bigReply)}},
			"ok logged large holding 128K"},
		"predicted": {serviceWrite, given{predicted}, script{{"write holding 128K", succeeds}},
			"ok logged done"},
		"predicted, no memory": {serviceWrite, given{predicted, budgetIsFull}, nil,
			"overload not_applied after 4.975s"},
	})
}

// A call uses the claim of its protocol, and leaves it as it found it.
func TestBudgetSharedWithTheProtocol(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t)
		claim, c := s.gateway.Budget().Claim(), s.call()
		claim.Set(100 << 10)
		c.Operation = plainRead
		c.SetProtocolOptions(&gateway.ProtocolOptions{SharedClaim: &claim})
		s.script = script{
			{"read holding 100K", tooLarge}, {"read 1056K holding 1156K", replies(bigReply)},
		}
		c.Do(s.ctx)
		during := claim.Bytes()
		c.Finish()
		expect(t, "KiB of the claim", []int64{during >> 10, claim.Bytes() >> 10}, 164, 100)
	})
}

// anotherRunsLong starts another request, which has the turn for a while.
func anotherRunsLong(d time.Duration) func(*stage) {
	return func(s *stage) {
		s.gateway.LocalStatus()
		s.script = script{{"write any", refusesInLog(api.CodeLongScript)}, {"write", late(d, succeeds)}}
		c := s.gateway.NewCall(s.caller)
		c.Operation = redisWrite
		go c.Do(context.Background())
		synctest.Wait()
	}
}

// queuesFor lets a long request with a body of 30 MiB wait for the turn for a while, behind the
// call under test.
func queuesFor(d time.Duration) func(*stage) {
	return after(time.Millisecond, func(s *stage) {
		ctx, cancel := context.WithTimeout(s.ctx, d)
		defer cancel()
		c := s.gateway.NewCall(gateway.Caller{Principal: gateway.Trusted, InProcess: true})
		c.Operation = redisWrite
		c.HoldBody(30 << 20)
		c.Do(ctx)
		c.Finish()
	})
}

// A Redis write begins as a trial. Long requests run one at a time, with a pause after each.
func TestBudgetOfLongRequests(t *testing.T) {
	const trial, overload = "write any", "overload not_applied"
	long, entryFull := refusesInLog(api.CodeLongScript), refusesInLog(api.CodeOverload)
	runs, waits := script{{trial, long}, {"write", succeeds}}, script{{trial, long}}
	busy := anotherRunsLong(20 * time.Second)
	gaveUp := func(s *stage) { s.options.ClientGaveUp = func(time.Duration) bool { return true } }
	timeout := func(s *stage) { s.call().SetTimeout(time.Second) }
	playScenes(t, map[string]scene{
		"at once": {redisWrite, nil, runs, "ok logged done"},
		"after a short turn": {redisWrite, given{anotherRunsLong(30 * time.Millisecond)}, runs,
			"ok logged done after 30ms"},
		"after a long turn": {redisWrite, given{anotherRunsLong(time.Second)}, runs,
			"ok logged done after 1.5s"},
		"no turn":              {redisWrite, given{busy}, waits, overload + " after 8.95s"},
		"no turn for a script": {redisScript, given{busy, timeout}, waits, overload + " after 5s"},
		"shutdown": {redisWrite, given{busy, after(time.Second, drains)}, waits,
			overload + " after 1s"},
		"client gave up": {redisWrite, given{gaveUp}, waits, overload},
		"a command keeps its deadline": {redisWrite, given{anotherRunsLong(time.Second)},
			script{{trial, long}, {"write", atLimit(leaderless)}}, "no_leader not_applied after 9.95s"},
		"a script gets a new one": {redisScript, given{anotherRunsLong(time.Second)},
			script{{trial, long}, {"write", atLimit(leaderless)}}, "no_leader not_applied after 11.45s"},
		"full entry": {redisWrite, nil,
			script{{trial, entryFull}, {trial, long}, {"write", entryFull}, {"write", succeeds}},
			"ok logged done"},
		"full entries until the deadline": {redisWrite, nil,
			script{{trial, late(9*time.Second, entryFull)}}, overload + " after 9s"},
		"no memory is held in the queue": {redisTake, given{busy}, script{{"write 32K", tooLarge},
			{"write 1056K holding 1056K", meanwhile(after(time.Second, notesHeld), long)}},
			overload + " waited after 8.95s"},
		"full budget": {redisTake, given{budgetIsFull},
			script{{"write 32K", long}, {"write", succeeds}}, "ok logged done"},
		"overdrawn budget": {redisTake, given{othersHold(65 << 20)}, script{{"write 32K", long}},
			overload + " after 9s"},
		"overdrawn by a request behind it": {redisTake,
			given{anotherRunsLong(time.Second), queuesFor(2 * time.Second)},
			script{{"write 32K", long}, {"write any holding 92160K", long},
				{"write holding 92160K", late(time.Second, succeeds)}}, "ok logged done after 2.5s"},
		"overdrawn after a request has left the queue": {redisTake,
			given{anotherRunsLong(time.Second), queuesFor(time.Second), othersHold(65 << 20)},
			script{{"write 32K", long}, {"write any holding 92160K", long}}, overload + " after 9s"},
		"overdrawn by small claims": {redisTake, slices.Repeat(given{othersHold(1 << 20)}, 65),
			script{{"write 32K", long}, {"write holding 16384K", succeeds}}, "ok logged done"},
		"briefly overdrawn budget": {redisTake, nil,
			script{{"write 32K", meanwhile(othersHoldFor(150*time.Millisecond, 65<<20), long)},
				{"write holding 16384K", succeeds}},
			"ok logged done after 150ms"},
	})
}

func notesHeld(s *stage) { s.note("waited" + s.held()) }

// parseInput rejects the input "bad", and lacks the fields "newer", "wrong" and "".
func parseInput(input []byte) ([]byte, error) {
	switch text := string(input); text {
	case "bad":
		return nil, errors.New("not JSON")
	case "newer", "wrong":
		return nil, &jsonvalue.UnknownField{Name: text}
	case "nameless":
		return nil, &jsonvalue.UnknownField{}
	}
	return input, nil
}

// inNewerRelease stands for a member that has every operation, and the field "newer".
func inNewerRelease(_, field string, _ operation.Ask) *operation.Refusal {
	if field != "" && field != "newer" {
		return nil
	}
	return &operation.Refusal{Status: 503, Code: string(api.CodeNeedsUpgrade)}
}

// An input from the same process is limited and charged like a body. A refusal for its size is
// final only if the node has the current setting.
func TestBudgetOfInputs(t *testing.T) {
	const refused, maxJSON = "value_too_large not_applied", 6<<20 + 64<<10
	huge := strings.Repeat("x", maxJSON+1)
	input := func(text string) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			return c.AcceptInput(s.ctx, []byte(text))
		})
	}
	command := func(text string) func(*stage) {
		return doing(func(s *stage, c *gateway.Call) *gateway.Error {
			if e := c.AcceptEncoded(s.ctx, []byte(text)); e != nil {
				return e
			}
			return c.Do(s.ctx)
		})
	}
	echoes := func(s *stage, ctx context.Context, a *node.Attempt) {
		replies(string(a.Request.Command))(s, ctx, a)
	}
	value := func(bytes int) func(*stage) {
		return doing(func(s *stage, _ *gateway.Call) *gateway.Error {
			e := s.gateway.CheckBodySize(gateway.Raw, uint64(bytes))
			other := s.gateway.CheckValues([][]byte{nil, []byte(huge[:bytes])})
			if (e == nil) != (other == nil) {
				s.t.Errorf("the body gets %v, and the value %v", e, other)
			}
			return e
		})
	}
	changedTo := func(bytes uint64) func(*stage) {
		return func(s *stage) {
			s.gateway.BodyLimit(gateway.Raw, 0)
			s.status.Settings.MaxValueBytes = bytes
		}
	}
	invalidated := func(s *stage) { s.gateway.InvalidateValueLimit() }
	starting := func(s *stage) { s.status = api.Status{Health: api.HealthBootstrapping} }
	op, batch := serviceWrite, &operation.Description{RequestKind: api.CommandList}
	halves := [][]byte{[]byte(huge[:3<<20]), []byte(huge[:3<<20])}
	tiny := slices.Repeat([][]byte{{1}}, 32<<10) // the lengths do not count
	playScenes(t, map[string]scene{
		"large input":     {op, given{input(bigReply)}, nil, "ok holding 192K"},
		"oversized input": {op, given{input(huge)}, nil, refused},
		"invalid input":   {op, given{input("bad")}, nil, "bad_json not_applied"},
		"unknown field":   {op, given{input("wrong")}, nil, "bad_json not_applied"},
		"nameless field":  {op, given{input("nameless")}, nil, "bad_json not_applied"},
		"newer field":     {op, given{input("newer")}, nil, "needs_upgrade not_applied"},
		"input without memory": {op, given{budgetIsFull, input(bigReply)}, nil,
			"overload not_applied after 4.975s"},
		"large command": {op, given{command(huge[:48<<10])}, script{{"write holding 192K", echoes}},
			"ok logged xxxxx holding 240K"},
		"oversized batch": {batch, given{command(string(api.EncodeList(halves)))}, nil, refused},
		"too many empty commands": {batch,
			given{changedTo(1), invalidated, command(string(api.EncodeList(make([][]byte, 64<<10))))}, nil,
			refused},
		"largest batch": {batch, given{changedTo(1), invalidated, command(string(api.EncodeList(tiny)))},
			script{{"write holding 256K", succeeds}}, "ok logged done holding 256K"},
		"oversized command": {op, given{command(huge)}, nil, refused},
		"command without memory": {op, given{budgetIsFull, command(bigReply)}, nil,
			"overload not_applied after 4.975s"},
		"largest value":   {op, given{value(1 << 20)}, nil, "ok"},
		"oversized value": {op, given{value(1<<20 + 1)}, nil, refused},
		"raised setting":  {op, given{changedTo(2 << 20), value(2 << 20)}, nil, "ok"},
		"lowered setting": {op, given{changedTo(1), invalidated, value(2)}, nil, refused},
		"known default":   {op, given{starting, value(1)}, nil, "ok"},
		"unknown setting": {op, given{starting, value(2 << 20)}, nil, "bootstrapping not_applied"},
	})
}

// A slot that was taken after a wait is released too.
func TestBudgetOfFrozenStatesAfterAWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newStage(t)
		for _, release := range holdAll(t, s.gateway, gateway.ForBackup) {
			time.AfterFunc(time.Second, release)
			release, e := s.call().HoldFrozen(s.ctx, gateway.ForBackup, time.Minute)
			if e != nil {
				t.Fatal(e)
			}
			release()
			expect(t, "free slots", []int{len(holdAll(t, s.gateway, gateway.ForBackup))}, 1)
		}
	})
}
