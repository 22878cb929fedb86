package redistest

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
	"github.com/drystone-store/drystone/internal/store/redis/handlers"
	"github.com/drystone-store/drystone/internal/store/redis/scripting"
)

// WordsOf splits a command line at its spaces, and returns the request that runs the command's
// handler.
func WordsOf(command string) handlers.Words {
	a := bytes.Fields([]byte(command))
	return handlers.Words{Command: string(a[0]), Arguments: a[1:]}
}

// Store executes operations at the newest cluster version.
type Store struct {
	T   testing.TB
	X   execution.Execution
	Ctx statemachine.Context
}

// NewStore returns an empty store with the latest cluster version and the default settings.
func NewStore(t testing.TB) *Store {
	s := &Store{T: t, Ctx: statemachine.Context{
		Op: 1, LogTime: 5000, Now: 1_800_000_000_000, Version: api.ClusterVersion,
		Settings: api.DefaultSettings(),
	}}
	s.X.Replace(keyspace.New(), false)
	return s
}

// EvalOfText returns the request that runs a script with the role Admin.
func EvalOfText(text []byte) scripting.Eval {
	return scripting.Eval{
		HasText: true, Text: text, Digest: redis.DigestOf(text),
		Access: redis.Access{Role: operation.Admin},
	}
}

// Execute executes a request. The caller must begin and commit the Execution.
func (s *Store) Execute(request any) execution.Reply {
	o := dispatch.Operations.Of(request)
	s.X.End()
	redis.SetLimits(&s.X, &s.Ctx, o)
	r := o.Do(&s.X, &s.Ctx, o.Argument(request))
	redis.FinishWrite(&s.X, &s.Ctx, &r)
	return r
}

// Do executes and commits a request, and returns its reply.
func (s *Store) Do(request any) execution.Reply {
	s.Ctx.Op++
	s.X.Begin(&s.Ctx)
	r := s.Execute(request)
	s.X.Commit()
	s.X.AppendOffers(nil, false)
	return r
}

// MustDo is like Do, but fails the test if the reply is an error.
func (s *Store) MustDo(request any) execution.Reply {
	s.T.Helper()
	r := s.Do(request)
	if r.Code != execution.OK || len(r.Values) > 0 && bytes.HasPrefix(r.Values[0], []byte("-")) {
		s.T.Fatalf("code %d, %.200q", r.Code, r.Values)
	}
	return r
}

// Reserve leases count items of a list, with the lease IDs 1 to count.
func (s *Store) Reserve(name string, count int) {
	for id := range uint64(count) {
		k, _ := s.X.Stack(name)
		s.X.Reserve(s.X.Change(k), keyspace.Top, id+1, keyspace.Lease{Ends: 9000 + id})
	}
}

// ScriptOf is like EvalOfText, and defines call as a short name for redis.call.
func ScriptOf(text string) scripting.Eval {
	return EvalOfText([]byte("local call = redis.call " + text))
}

// MultiOf returns a transaction that executes the requests count times.
func MultiOf(count int, requests ...any) (multi dispatch.Exec) {
	for _, request := range slices.Repeat(requests, count) {
		multi.Steps = append(multi.Steps, dispatch.EncodeIn(nil, 0, request))
	}
	return multi
}

// FillSet adds the numbers in [from, to) to a set.
func (s *Store) FillSet(name string, from, to int) {
	c := redis.SetMembers{Typed: redis.Typed{Name: name, Type: keyspace.Set}}
	for i := from; i < to; i++ {
		c.Elements = append(c.Elements, strconv.AppendInt(nil, int64(i), 10))
	}
	s.MustDo(c)
}

// FromView answers a query from a View, and returns the streamed elements and the reply.
func (s *Store) FromView(query any) (elements []string, r execution.Reply) {
	r = dispatch.NewView(&s.X, &s.Ctx).Query(dispatch.EncodeIn(nil, 0, query),
		func(element []byte) bool {
			elements = append(elements, string(element))
			return true
		}, func() bool { return false })
	return elements, r
}
