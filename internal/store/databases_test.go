package store_test

import (
	"bytes"
	"fmt"
	"iter"
	"testing"

	"pgregory.net/rapid"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/proof/model"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/store/redis/dispatch"
)

// everyThing yields the objects of all databases.
func everyThing(m *model.Store, index uint64) iter.Seq2[string, model.Thing] {
	return func(yield func(string, model.Thing) bool) {
		for _, database := range m.Databases() {
			for name, thing := range database.All(index) {
				if !yield(name, thing) {
					return
				}
			}
		}
	}
}

func compareDatabases(t rapid.TB, ctx *statemachine.Context, s *store.Store, m *model.Store) {
	for n, database := range m.Databases() {
		for name := range database.All(ctx.Index) {
			q := dispatch.EncodeIn(nil, n, redis.Describe{Name: name})
			if !bytes.Equal(m.Query(ctx, q).Reply, s.Query(ctx, q).Reply) {
				t.Fatalf("%q differs in database %d", name, n)
			}
		}
	}
}

func inDatabase(database int, argument any) []byte {
	return dispatch.EncodeIn(nil, database, argument)
}

func newDatabases(t *testing.T) *redisStore {
	s := newRedisStore(t)
	s.ctx.Version = api.DatabasesSince
	return s
}

func (s *redisStore) multi(steps ...[]byte) { s.do(dispatch.Exec{Steps: steps}) }

func (s *redisStore) image() string {
	var b bytes.Buffer
	s.Snapshot().WriteTo(&b)
	return b.String()
}

func TestDatabasesThatAreOnlyReadLeaveNoTrace(t *testing.T) {
	s := newDatabases(t)
	s.do(native.PutKey{Key: "k"})
	before := s.image()
	s.multi(inDatabase(2, redis.Flush{}), inDatabase(3, native.DeleteKey{Key: "k"}))
	s.Query(&s.ctx, inDatabase(5, redis.Count{}))
	if s.image() != before {
		t.Error("the snapshot has changed")
	}
}

func TestDatabasesDifferInTheHash(t *testing.T) {
	hashes := map[uint64]bool{}
	for n := range operation.Databases {
		s := newDatabases(t)
		s.multi(inDatabase(n, native.PutKey{Key: "k"}))
		hashes[restored(t, s.Snapshot()).Hash()] = true
	}
	if len(hashes) != operation.Databases {
		t.Errorf("one key in each database in turn gives %d hashes", len(hashes))
	}
}

func TestDatabasesShareTheQuota(t *testing.T) {
	s, push := newDatabases(t), native.Push{Stack: "q", Values: [][]byte{make([]byte, 2000)}}
	s.ctx.Settings.MaxDataBytes = 1000
	s.multi(inDatabase(7, push))
	before := s.image()
	s.multi(inDatabase(7, push), inDatabase(0, push), inDatabase(3, redis.FlushAll{}),
		inDatabase(3, push), inDatabase(7, push))
	if !s.wasOverQuota() || s.image() != before {
		t.Fatalf("a write at the quota is refused: %v, or has left a trace", s.wasOverQuota())
	}
	for n, want := range map[int]uint64{0: 0, 3: 0, 7: 1} {
		r := decoded(t, s.Query(&s.ctx, inDatabase(n, redis.Describe{Name: "q"})).Reply)
		if r.Size != want {
			t.Errorf("after the rollback, database %d has %d items", n, r.Size)
		}
	}
	if s.multi(inDatabase(7, native.Pop{Stack: "q", Count: 1})); s.Bytes() > 0 {
		t.Errorf("%d bytes are left after the pop", s.Bytes())
	}
}

type changeCounter int

func (c *changeCounter) Changed(changes []keyspace.Change) { *c += changeCounter(len(changes)) }
func (c *changeCounter) Restored(uint64)                   { *c += 100 }

func TestDatabasesAreHiddenFromWatchers(t *testing.T) {
	s, changes := newDatabases(t), changeCounter(0)
	s.Observe(&changes)
	for i := range 3000 {
		s.multi(inDatabase(1, native.PutKey{Key: fmt.Sprint(i), TTL: 1}))
	}
	s.ctx.LogTime++
	s.ctx.Op += s.Expire(&s.ctx).ExtraOps
	s.multi(inDatabase(0, native.PutKey{Key: "k"}), inDatabase(1, redis.FlushAll{}))
	if changes != 2 {
		t.Errorf("the observer has counted %d, want the put and the deletion of k", changes)
	}
}

func TestDatabasesInTheListOfWrites(t *testing.T) {
	put, get := native.PutKey{Key: "k"}, redis.GetString{Key: "other"}
	all := dispatch.Exec{Steps: [][]byte{inDatabase(12, put), inDatabase(0, put), inDatabase(4, get)}}
	for want, command := range map[string][]byte{
		"putKey[k]": inDatabase(0, put), "putKey@3[k]": inDatabase(3, put),
		"exec@0,12[k]": inDatabase(0, all),
	} {
		if got := fmt.Sprint(store.DescribeWrite(command)); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
