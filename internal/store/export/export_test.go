package export

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/rules"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var noGroup keyspace.JobGroup

type testStore struct{ keyspace.Editor }

func newStore() *testStore {
	s := &testStore{}
	s.Replace(keyspace.New(), false)
	s.Op, s.Rules = 1, rules.Of(5)
	return s
}

func (s *testStore) put(name, value string, expires uint64) {
	s.ReplaceByKey(&keyspace.Object{Name: name}, []byte(value), expires)
}

// lines returns an export without its first and last line.
func (s *testStore) lines(logTime uint64, f Filter) []string {
	var out strings.Builder
	_ = Moment{Data: s.Freeze(), LogTime: logTime, Calendar: 5000}.Write(&out, f) // it cannot fail
	lines := strings.Split(out.String(), "\n")
	return lines[1 : len(lines)-2]
}

type line struct {
	Value, Encoding string
	Items           []string
	Deliveries      []uint64
}

func decode(t *testing.T, text string) (l line) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &l); err != nil {
		t.Fatalf("%v: %.200s", err, text)
	}
	return l
}

func TestTimeLeft(t *testing.T) {
	s, ctx := newStore(), &statemachine.Context{Now: 5000}
	s.put("expired", "", 100)
	s.put("far", "", keyspace.LongestTTL)
	s.put("near", "", 101)
	s.SetListDeadline(s.CreateStack("expired stack"), 100)
	l := s.CreateStack("s")
	s.PushLater(ctx, l, keyspace.Top, [][]byte{{'c'}, {'d'}}, keyspace.LogClock, 300, noGroup)
	s.PushLater(ctx, l, keyspace.Bottom, [][]byte{{'b'}}, keyspace.WallClock, 5200, noGroup)
	s.PushLater(ctx, l, keyspace.Top, [][]byte{{'a'}}, keyspace.LogClock, 50, noGroup)
	want := []string{
		`{"type":"key","name":"far","ttl_ms":9007199254740991,"value":""}`,
		`{"type":"key","name":"near","ttl_ms":1,"value":""}`,
		`{"type":"stack","name":"s","items":[]}`,
		`{"type":"stack","name":"s","delayed":[{"value":"a","delay_ms":1},` +
			`{"value":"b","delay_ms":100,"end":"bottom"},{"value":"c","delay_ms":200},` +
			`{"value":"d","delay_ms":200}]}`,
	}
	if got := s.lines(100, Filter{}); !slices.Equal(got, want) {
		t.Errorf("got\n%s", strings.Join(got, "\n"))
	}
}

// The reference is the store itself: it ends the leases, and then gives out every item.
func TestReservedItemsAreWhereTheyWouldReturn(t *testing.T) {
	slow.Long(t)
	for seed := range uint64(500) {
		s, r := newStore(), rand.New(rand.NewPCG(seed, 0))
		l := s.CreateStack("s")
		var leases []uint64
		for id := range uint64(40) {
			switch end, step := keyspace.End(r.IntN(2)), r.IntN(7); {
			case step < 2 || l.Size() == 0:
				s.Push(l, end, [][]byte{fmt.Append(nil, id)})
			case step < 5 || len(leases) == 0:
				s.Reserve(l, end, id, keyspace.Lease{Ends: 1})
				leases = append(leases, id)
			default:
				i := r.IntN(len(leases))
				s.Nack("s", leases[i], keyspace.Failure{})
				leases = slices.Delete(leases, i, i+1)
			}
		}
		got, want := decode(t, s.lines(0, Filter{})[0]), line{}
		s.Succeed()
		l, _ = s.Stack("s")
		for l = s.Change(l); l.Size() > 0; {
			lease := s.Reserve(l, keyspace.Top, l.Size(), keyspace.Lease{Ends: 1})
			want.Items = append(want.Items, string(lease.Value))
			want.Deliveries = append(want.Deliveries, lease.Deliveries-1)
		}
		if !slices.Equal(got.Items, want.Items) || !slices.Equal(got.Deliveries, want.Deliveries) {
			t.Fatalf("seed %d: got %v, want %v", seed, got, want)
		}
	}
}

func TestLinesAreBounded(t *testing.T) {
	slow.Long(t)
	s := newStore()
	l, large := s.CreateStack("s"), []byte(strings.Repeat("x", 30<<10))
	s.Push(l, keyspace.Bottom, slices.Repeat([][]byte{nil}, 2000))
	s.Push(l, keyspace.Bottom, [][]byte{{0xff}, large, large, large, slices.Repeat(large, 3)})
	s.put("zeros", string(make([]byte, 7<<20)), 0)
	var got []string
	for _, text := range s.lines(0, Filter{}) {
		l := decode(t, text)
		got = append(got, fmt.Sprint(len(l.Items), l.Encoding))
	}
	if want := "0base64 1000 1000 3base64 1 1"; strings.Join(got, " ") != want {
		t.Errorf("the lines have %v items, want %s", got, want)
	}
}

func TestEscapes(t *testing.T) {
	s, value := newStore(), []rune("\ufffd😀")
	for r := range rune(0x2100) {
		value = append(value, r)
	}
	s.put("\x1b[2J", string(value), 0)
	text := s.lines(0, Filter{})[0]
	if decode(t, text).Value != string(value) || strings.ContainsFunc(text, unicode.IsControl) ||
		strings.ContainsAny(text, "\u2028\u202e") || !strings.Contains(text, "<=>") {
		t.Errorf("got %q", text)
	}
}

// Each object that is visited costs an allocation for its name.
func TestCostFollowsTheOutput(t *testing.T) {
	s := newStore()
	for i := range 50_000 {
		s.put(fmt.Sprint(i), "value", 0)
	}
	r, closed := io.Pipe()
	r.Close()
	m := Moment{Data: s.Freeze()}
	if n := testing.AllocsPerRun(1, func() { m.Write(io.Discard, Filter{Prefix: "2500"}) }); n > 2000 {
		t.Errorf("11 keys take %v allocations", n)
	}
	var err error
	if n := testing.AllocsPerRun(1, func() { err = m.Write(closed, Filter{}) }); n > 10_000 ||
		!errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("an export to a closed pipe takes %v allocations, and returns %v", n, err)
	}
}

func TestAbsoluteTimes(t *testing.T) {
	s, ctx := newStore(), &statemachine.Context{Now: 5000}
	s.put("far", "", keyspace.LongestTTL)
	s.put("near", "", 101)
	l := s.CreateStack("s")
	s.PushLater(ctx, l, keyspace.Top, [][]byte{{'b'}}, keyspace.WallClock, 5200, noGroup)
	s.PushLater(ctx, l, keyspace.Top, [][]byte{{'a'}}, keyspace.LogClock, 50, noGroup)
	got := strings.Join(s.lines(100, Filter{AbsoluteTimes: true}), "\n")
	for _, want := range []string{
		`"expires_at":"9999-12-31T23:59:59.999Z"`, `"ttl_ms":1,"expires_at":"1970-01-01T00:00:05.101Z"`,
		`"delay_ms":1,"at":"1970-01-01T00:00:05.050Z"`, `"delay_ms":100,"at":"1970-01-01T00:00:05.200Z"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in\n%s", want, got)
		}
	}
}
