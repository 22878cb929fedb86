package store_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/export"
	"github.com/drystone-store/drystone/internal/store/importer"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
)

func newCurrentStore(t testing.TB) jobStore {
	s := newJobStore(t)
	s.ctx.Version = api.ClusterVersion
	s.pass(1000)
	return s
}

// request executes a command or a query of HTTP.
func (s jobStore) request(argument any) execution.Reply {
	if q, isQuery := argument.(native.Query); isQuery {
		return s.read(q)
	}
	return s.write(overHTTP(argument.(native.Command)))
}

// exported returns an export with details.
func exported(m export.Moment) string {
	var text strings.Builder
	m.Write(&text, export.Filter{Details: true})
	return text.String()
}

func (s jobStore) moment() export.Moment {
	return export.Moment{
		Data: s.Editor().Freeze(), LogTime: s.ctx.LogTime, Calendar: s.ctx.Now - s.ctx.LogTime,
	}
}

// An entry removes a bounded number of expired objects, so a request can meet one that still has
// its name. It must behave as on a store that has removed the object.
func TestOverdueObjectYieldsItsName(t *testing.T) {
	const lease, deadJob = 1002, 1003
	doImport := importItem(1, 0, 0)
	for _, c := range []struct {
		overdue string
		command []byte
	}{
		{"q", overHTTP(native.CreateStack{Stack: "q"})},
		{"q", overHTTP(native.Push{Stack: "q", Values: values("new")})},
		{"q", overHTTP(native.Push{Stack: "q", Values: values("new"), DelayMs: 50})},
		{"q", overHTTP(uniquePush("n", 50))},
		{"q", overHTTP(native.Requeue{Stack: "q", Count: 1})},
		{"q", overHTTP(native.Pop{Stack: "q", Count: 1})},
		{"q", overHTTP(reserveMany(1, "q", "jobs"))},
		{"q", overRedis(redis.Move{From: "q.dead", To: "q"})},
		{"q", overRedis(redis.Rename{From: "q.dead", To: "q"})},
		{"q", importer.Write.Encode(nil, &doImport)},
		{"q", overHTTP(native.Txn{Then: []native.Step{
			stepOf(native.ListStacks{}), stepOf(native.ListKeys{}), stepOf(native.ListQueues{}),
			stepOf(native.ListDead{Stack: "q"}),
		}})},
		{"jobs.dead", overHTTP(native.Nack{Stack: "jobs", Lease: lease, Dead: true})},
		{"old", overHTTP(native.Requeue{Stack: "old", Job: deadJob})},
	} {
		for _, create := range []string{"set N v", "rpush N v", "hset N f v", "xadd N 1-1 f v"} {
			run := func(removesFirst bool) []any {
				s := newCurrentStore(t)
				s.ctx.Op = 1000
				s.request(native.Push{Stack: "jobs", Values: values("1", "2", "3")})
				s.request(native.Reserve{Stack: "jobs", LeaseMs: 5000})
				s.request(native.Reserve{Stack: "jobs", LeaseMs: 5000})
				s.request(native.Nack{Stack: "jobs", Lease: deadJob, Dead: true})
				s.call("rename jobs.dead old.dead; rpush q.dead d")
				s.call(strings.ReplaceAll(create+"; pexpire N 10", "N", c.overdue))
				s.ctx.LogTime += 10
				s.ctx.Now += 10
				if removesFirst {
					s.Expire(new(s.ctx))
				}
				s.ctx.Op += 10
				reply := s.write(c.command)
				s.pass(1)
				s.Store = restored(t, s.Snapshot())
				return []any{reply, s.Bytes(), s.Due(), exported(s.moment())}
			}
			if diff := cmp.Diff(run(true), run(false)); diff != "" {
				t.Errorf("%s after %q (-want +got):\n%s", store.Words(c.command), create, diff)
			}
		}
	}
}

func TestOverdueLeaseIsLostAndNotListed(t *testing.T) {
	s := newCurrentStore(t)
	s.request(native.Push{Stack: "q", Values: values("1", "2")})
	overdue := s.request(native.Reserve{Stack: "q", LeaseMs: 10}).Lease
	open := s.request(native.Reserve{Stack: "q", LeaseMs: 11}).Lease
	s.ctx.LogTime += 10
	rows := s.read(native.ListLeases{Stack: "q"}).Page.Rows
	if len(rows) != 1 || rows[0].Number != open {
		t.Errorf("the leases are %+v", rows)
	}
	if code := s.request(native.Ack{Stack: "q", Lease: overdue}).Code; code != execution.LeaseLost {
		t.Errorf("the ack has the code %d", code)
	}
}
