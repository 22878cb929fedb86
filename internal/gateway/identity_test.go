package gateway_test

import (
	"bytes"
	"context"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node"
)

func TestIdentityAndLimitsOfACall(t *testing.T) {
	s := newStage(t)
	fresh := func() *gateway.Call {
		c := s.gateway.NewCall(s.caller)
		return &c
	}
	valid := gateway.ValidIdempotencyKey
	fits := func(size uint64) bool {
		_, ok := s.gateway.HashValueFits(size)
		return ok
	}
	inSession(s)
	for what, holds := range map[string]bool{
		"a key has visible ASCII":     valid("!~") && !valid("a b") && !valid("\x7f"),
		"a key has at least 1 byte":   valid("a") && !valid(""),
		"a key has at most 128 bytes": valid(bigReply[:128]) && !valid(bigReply[:129]),
		"a session excludes a key":    s.call().SetIdempotencyKey("k") != nil,
		"an ack is below its number":  fresh().SetSession(1, 2, 2) != nil,
		"a call always has an ID":     gateway.IsLocalID(fresh().ID()),
		"a timeout is positive":       fresh().SetTimeout(1) && !fresh().SetTimeout(0),
		"a timeout is at most 60 s": fresh().SetTimeout(time.Minute) &&
			!fresh().SetTimeout(time.Minute+1),
		"a name is not empty": gateway.CheckName("") != nil,
		"a name has at most 512 bytes": gateway.CheckName(bigReply[:512]) == nil &&
			gateway.CheckName(bigReply[:513]) != nil,
		"a hash value may be a sixteenth larger": fits(17<<16) && !fits(17<<16+1),
	} {
		if !holds {
			t.Errorf("violated: %s", what)
		}
	}
}

// A fence by a key that looks like another kind of ID would otherwise hit another request.
func TestIdentityIsShownUnambiguously(t *testing.T) {
	for want, id := range map[string]api.RequestID{
		`k`: {Key: "k"}, `1x`: {Key: "1x"}, `4/2`: {Session: 4, Seq: 2}, `"9/2"`: {Key: "9/2"},
		`"1.2.3"`: {Key: "1.2.3"}, `"front-1"`: {Key: "front-1"}, `"\"k"`: {Key: `"k`},
	} {
		expect(t, "ID", []string{gateway.FormatRequestID(id)}, want)
	}
}

// A retry may have another guard than the first attempt, so the lookup of a duplicate omits it.
func TestIdentityIgnoresAGuard(t *testing.T) {
	guarded := func(bare []byte) *operation.Description {
		return &operation.Description{WithoutGuard: func([]byte) []byte { return bare }}
	}
	compares := func(command string) script {
		request := api.Request{Identity: api.Identity{Key: "k"}, Command: []byte(command)}
		return script{{"lookup", func(s *stage, ctx context.Context, a *node.Attempt) {
			s.note(bytes.Equal(a.Read.Query, statemachine.EncodeDuplicateQuery(request, 0)))
			finds(api.FateAbsent)(s, ctx, a)
		}}}
	}
	const want = "no_space not_applied true"
	bare, quota := []byte("COMMAND"), given{quotaIsHit, withKey}
	playScenes(t, map[string]scene{
		"guard":    {guarded(bare), quota, compares("COMMAND"), want},
		"no guard": {guarded(nil), quota, compares("command"), want},
	})
}
