package gateway_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

// A scene is one call at a scripted node, in simulated time. The gateway must submit exactly the
// attempts of the script, and must hold no memory when the call has finished.
type scene struct {
	op     *operation.Description
	given  given
	script script
	want   string // see stage.outcome
}

// given prepares a scene. Steps that change the caller must precede those that change the call.
type given []func(*stage)

// script lists the attempts that the node expects, each with its answer.
type script []struct {
	attempt string // see stage.describe
	answer  answer
}

type answer func(s *stage, ctx context.Context, a *node.Attempt)

// stage is the scripted node, with its gateway and the call under test. The node is the healthy
// leader of a current cluster. Values have up to 1 MiB, and the byte budget has 64 MiB.
type stage struct {
	t       *testing.T
	gateway *gateway.Gateway
	script  script
	mu      sync.Mutex // orders the attempts of concurrent requests

	status     api.Status
	statusErr  error
	nextStatus []api.Status // the status after each further log entry
	adminReply api.AdminReply
	atQuota    bool
	freezeErr  error
	hogged     int64 // the part of the byte budget that other requests hold

	caller  gateway.Caller
	options gateway.ProtocolOptions
	current *gateway.Call
	ctx     context.Context
	leave   context.CancelFunc
	do      func(*gateway.Call) *gateway.Error
	notes   []string // further facts for the outcome

	observed []string // the calls that the metrics have counted
}

func newStage(t *testing.T) *stage {
	s := &stage{t: t, caller: gateway.Caller{Principal: gateway.Trusted}}
	s.status = api.Status{
		NodeID: 1, LeaderID: 1, Health: api.HealthOK, ClusterVersion: api.ClusterVersion, Applied: 7,
		Settings: api.DefaultSettings(),
	}
	s.status.Settings.MaxValueBytes = 1 << 20
	s.ctx, s.leave = context.WithCancel(t.Context())
	s.do = func(c *gateway.Call) *gateway.Error { return c.Do(s.ctx) }
	s.gateway = gateway.New(s, gateway.Config{
		Application: gateway.Application{
			Operations:     []*operation.Description{serviceWrite, serviceTake},
			InNewerRelease: inNewerRelease,
		},
		AtQuota: func() bool { return s.atQuota },
		Freeze:  s.freeze,
		Observe: func(name, outcome, code string, _ time.Duration, count int) {
			s.observed = append(s.observed, fmt.Sprintf("%d %s:%s:%s", count, name, outcome, code))
		},
	})
	return s
}

func playScenes(t *testing.T, scenes map[string]scene) {
	for name, scene := range scenes {
		t.Run(name, func(t *testing.T) { synctest.Test(t, scene.play) })
	}
}

func (scene scene) play(t *testing.T) {
	s := newStage(t)
	for _, prepare := range scene.given {
		prepare(s)
	}
	c := s.call()
	c.Operation = scene.op
	c.SetProtocolOptions(&s.options)
	s.script = scene.script
	began := time.Now()
	e := s.do(c)
	synctest.Wait()
	if got := s.outcome(e, time.Since(began)); got != scene.want {
		t.Errorf("got %q, want %q (%v)", got, scene.want, e)
	}
	if len(s.script) > 0 {
		t.Errorf("the attempt %q was not made", s.script[0].attempt)
	}
	c.Finish()
	if held := s.held(); held != "" {
		t.Errorf("the finished call is still%s", held)
	}
	time.Sleep(time.Minute) // lets the other requests of the scene end
}

// call returns the call under test. It has the default timeout, which leaves the node 9.95 s.
func (s *stage) call() *gateway.Call {
	if s.current == nil {
		c := s.gateway.NewCall(s.caller)
		c.Encoded = []byte("command")
		s.current = &c
	}
	return s.current
}

// outcome returns what the caller gets: an error's code and outcome, or the source and the start of
// the reply. It adds the memory that the call holds, and the time that it took.
func (s *stage) outcome(e *gateway.Error, elapsed time.Duration) string {
	text, r := "ok", s.current.Result
	switch {
	case e != nil:
		text = fmt.Sprint(e.Code, " ", e.Outcome) + wordIf(!e.RetrySafe, fmt.Sprint("unsafe ", e.Status))
	case r.Logged || r.Queried:
		text += wordIf(r.Logged, "logged") + wordIf(r.Replayed, "replayed")
		text += wordIf(len(r.Reply) > 0, fmt.Sprintf("%.5s", r.Reply))
	}
	text += wordIf(len(s.notes) > 0, strings.Join(s.notes, " "))
	return text + s.held() + wordIf(elapsed > 0, "after "+elapsed.String())
}

func (s *stage) note(fact any) { s.notes = append(s.notes, fmt.Sprint(fact)) }

func (s *stage) held() string {
	used, _ := s.gateway.Budget().Usage()
	return wordIf(used != s.hogged, fmt.Sprintf("holding %dK", (used-s.hogged)>>10))
}

func wordIf(condition bool, word string) string {
	if condition {
		return " " + word
	}
	return ""
}

// describe returns an attempt's kind, its scope, its options, its limit on the reply unless that
// is api.SmallReply for a read or none for a write, and the memory that its call holds.
func (s *stage) describe(a *node.Attempt) string {
	r := &a.Request
	text := map[api.RequestKind]string{api.FenceRequest: "fence", api.FreeRequest: "free"}[r.Kind]
	scope, limit, request := r.Identity.Scope, r.MaxReply, r.Command
	if a.Read != nil {
		o := a.Read.Options
		text = map[api.QueryKind]string{
			api.MachineQuery: "read", api.RequestQuery: "status", api.WaitQuery: "ready",
			api.SettingsQuery: "settings", api.DuplicateQuery: "lookup", api.ViewQuery: "view",
		}[o.Kind]
		text += wordIf(o.Consistency == api.Stale, "stale")
		text += wordIf(o.MinIndex > 0, fmt.Sprint("from ", o.MinIndex))
		limit, request = o.MaxReply, a.Read.Query
		if limit == api.SmallReply {
			limit = 0
		}
	}
	if text == "" {
		text = "write"
	} else if id, err := api.DecodeRequestID(request); err == nil {
		scope = id.Scope
	}
	text += wordIf(scope != "", "as "+scope) + wordIf(r.Try, "try") + wordIf(a.Wait != nil, "blocking")
	text += wordIf(a.AwaitsResult, "awaited") + wordIf(a.PutsBack, "putting back")
	text += wordIf(a.LateResult != nil, "followed")
	text += wordIf(operation.DatabaseOf(request) == 3, "in database 3")
	text += wordIf(limit == api.AnyReply, "any")
	text += wordIf(limit > 0 && limit < api.AnyReply, fmt.Sprintf("%dK", limit>>10))
	return text + s.held()
}

func (s *stage) Submit(ctx context.Context, a *node.Attempt) {
	s.nextAnswer(a)(s, ctx, a)
}

func (s *stage) nextAnswer(a *node.Attempt) answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	got := s.describe(a)
	if len(s.script) == 0 {
		s.t.Fatalf("unexpected attempt %q", got)
	}
	next := s.script[0]
	s.script = s.script[1:]
	if got != next.attempt {
		s.t.Fatalf("got the attempt %q, want %q", got, next.attempt)
	}
	return next.answer
}

func (s *stage) Status(ctx context.Context, applied uint64) (api.Status, error) {
	for s.statusErr == nil && s.status.Applied < applied {
		if len(s.nextStatus) == 0 {
			<-ctx.Done()
			return s.status, ctx.Err()
		}
		s.status, s.nextStatus = s.nextStatus[0], s.nextStatus[1:]
	}
	return s.status, s.statusErr
}

func (s *stage) Administer(context.Context, api.AdminRequest) api.AdminReply { return s.adminReply }

// Answers of the node.

var assignedID = node.WriteID{Node: 1, Boot: 2, Serial: 3}

func replies(reply string) answer {
	return func(_ *stage, _ context.Context, a *node.Attempt) {
		if a.Read != nil {
			a.Read.Result = api.ReadResult{Reply: []byte(reply), Index: 7}
			return
		}
		a.Result = api.Result{Outcome: api.Applied, Reply: []byte(reply), Index: 8}
		a.ID = assignedID
	}
}

func refuses(code api.Code) answer {
	return func(_ *stage, _ context.Context, a *node.Attempt) { a.Refuse(code) }
}

func refusesInLog(code api.Code) answer {
	return func(_ *stage, _ context.Context, a *node.Attempt) {
		a.Result = api.Result{Outcome: api.NotApplied, Code: code, Index: 8}
		a.ID = assignedID
	}
}

func losesResult(_ *stage, _ context.Context, a *node.Attempt) {
	a.Result = api.Result{Outcome: api.Unknown, Code: api.CodeOutcomeUnknown}
	a.ID = assignedID
}

// finds answers with the status of a request. An applied request has the reply "first".
func finds(state api.FateState) answer { return findsReply(state, "first") }

func findsReply(state api.FateState, reply string) answer {
	fate := api.Fate{State: state, Result: api.Result{Reply: []byte(reply), Index: 5, Op: 5}}
	return replies(string(api.EncodeFate(nil, fate)))
}

// late answers after a delay.
func late(delay time.Duration, then answer) answer {
	return func(s *stage, ctx context.Context, a *node.Attempt) {
		time.Sleep(delay)
		then(s, ctx, a)
	}
}

// atLimit answers when the attempt has used up its time. If its context ends earlier, it refuses
// the attempt as a node does.
func atLimit(then answer) answer {
	return func(s *stage, ctx context.Context, a *node.Attempt) {
		ms := a.TimeoutMs
		if a.Wait != nil {
			ms = a.Wait.AtMostMs
		}
		select {
		case <-time.After(time.Duration(ms) * time.Millisecond):
			then(s, ctx, a)
		case <-ctx.Done():
			a.Refuse(api.CodeExpired)
		}
	}
}

// wakes runs the admission check of a blocked write, and answers if the write passes it.
func wakes(then answer) answer {
	return func(s *stage, ctx context.Context, a *node.Attempt) {
		if a.Wait.Admit != nil {
			if code := a.Wait.Admit(func([]byte) []byte { return []byte("older") }); code != "" {
				a.Refuse(code)
				return
			}
		}
		then(s, ctx, a)
	}
}

// meanwhile changes the scene, and then answers.
func meanwhile(change func(*stage), then answer) answer {
	return func(s *stage, ctx context.Context, a *node.Attempt) {
		change(s)
		then(s, ctx, a)
	}
}

var (
	succeeds   = replies("done")
	bigReply   = strings.Repeat("large", 64<<10)[:64<<10]
	tooLarge   = refuses(api.CodeLargeReply)
	leaderless = refuses(api.CodeNoLeader)
	notReady   = refuses(api.CodeMustWait)
	timesOut   = atLimit(notReady)
)

// States of the node, of the caller and of the call.

func withKey(s *stage)      { s.call().SetIdempotencyKey("k") }
func inSession(s *stage)    { s.call().SetSession(4, 2, 1) }
func inProcess(s *stage)    { s.caller.InProcess = true }
func quotaIsHit(s *stage)   { s.atQuota = true }
func leaderIsGone(s *stage) { s.status.LeaderID = 0 }
func statusFails(s *stage)  { s.statusErr = errors.New("the node has stopped") }
func drains(s *stage)       { s.gateway.Drain() }
func leaves(s *stage)       { s.leave() }

func atVersion(version uint64) func(*stage) {
	return func(s *stage) { s.status.ClusterVersion = version }
}

func withHealth(health api.Health) func(*stage) {
	return func(s *stage) { s.status.Health = health }
}

func calledBy(name string, role operation.Role) func(*stage) {
	return func(s *stage) { s.caller.Principal = gateway.Principal{Name: name, Role: role} }
}

// withBody gives the call a body of 64 KiB, which counts three times.
func withBody(s *stage) { s.call().HoldBody(64 << 10) }

// after schedules a change of the scene.
func after(delay time.Duration, change func(*stage)) func(*stage) {
	return func(s *stage) { time.AfterFunc(delay, func() { change(s) }) }
}

// othersHold lets other requests hold a part of the byte budget.
func othersHold(bytes int64) func(*stage) {
	return func(s *stage) {
		claim := s.gateway.Budget().Claim()
		claim.Set(bytes)
		s.hogged += bytes
	}
}

// othersHoldFor lets other requests hold a part of the byte budget for a while.
func othersHoldFor(d time.Duration, bytes int64) func(*stage) {
	return func(s *stage) {
		claim := s.gateway.Budget().Claim()
		claim.Set(bytes)
		time.AfterFunc(d, claim.Release)
	}
}

var budgetIsFull = othersHold(64 << 20)

// doing replaces Call.Do.
func doing(do func(*stage, *gateway.Call) *gateway.Error) func(*stage) {
	return func(s *stage) { s.do = func(c *gateway.Call) *gateway.Error { return do(s, c) } }
}

// Operations.

var (
	plainRead   = &operation.Description{Read: true}
	plainWrite  = &operation.Description{}
	takingWrite = &operation.Description{ReturnsValues: true, Frees: true}
	redisWrite  = &operation.Description{MayRunLong: true}
	redisTake   = &operation.Description{MayRunLong: true, ReturnsValues: true}
	redisScript = &operation.Description{MayRunLong: true, Scripted: true}

	serviceWrite = &operation.Description{FormatResult: formatReply, ParseInput: parseInput}
	serviceTake  = &operation.Description{Waits: true}
)

// formatReply treats the reply "error" as a refusal by the service.
func formatReply(reply []byte) ([]byte, *operation.Refusal) {
	if string(reply) == "error" {
		return nil, &operation.Refusal{Own: true, Status: 409, Code: "sold_out"}
	}
	return reply, nil
}
