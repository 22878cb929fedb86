package client

import (
	"errors"
	"math/big"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// decodedByHand is the type of a worker that only reads its jobs.
type decodedByHand struct{ text string }

func (d *decodedByHand) UnmarshalJSON(data []byte) error {
	d.text = string(data)
	return nil
}

// encodedAsEmpty chooses to store nothing.
type encodedAsEmpty struct{ cache int }

func (*encodedAsEmpty) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

func TestJobTypeThatLosesItsDataIsRefused(t *testing.T) {
	type hidden struct{ order int }
	type Hidden struct{ order int }
	type visible struct {
		Order int `json:",omitempty"`
	}
	type skipping struct {
		order   int
		Cache   string `json:"-"`
		visible `json:"-"`
	}
	type partial struct {
		order int
		*visible
	}
	type tagged struct {
		order  int
		hidden `json:"inner,omitzero"`
	}
	type chain struct {
		*chain
		order int
	}
	loop := &chain{order: 1}
	loop.chain = loop
	type outer struct {
		Order   int
		Amount  hidden `json:",omitzero"`
		ByTax   map[string]*hidden
		Any     any
		Skipped *outer `json:"-"`
		Tags    map[string]struct{}
		Mu      *sync.Mutex
		Guard   *struct{ sync.RWMutex }
	}
	harmless := &outer{Order: 1, Tags: map[string]struct{}{"a": {}}, Mu: new(sync.Mutex)}
	harmless.Guard = new(struct{ sync.RWMutex })
	harmless.Guard.Lock()
	harmless.Mu.Lock()
	harmless.Skipped = &outer{Amount: hidden{1}, Skipped: harmless}
	harmless.ByTax = map[string]*hidden{"none": nil, "zero": {}}
	harmless.Any = []any{time.Unix(1, 0), map[string]big.Int{"a": *big.NewInt(1)}}
	counter := new(atomic.Int64)
	counter.Store(1)
	type charge struct {
		*Hidden
		sync.Mutex
		ID int
	}
	type private struct {
		hidden
		Hidden `json:"-"`
		ID     int
	}
	locked := &charge{ID: 1}
	locked.Lock()
	refused := []any{
		struct{ Payload any }{&charge{Hidden: &Hidden{1}}},
		&charge{Hidden: &Hidden{1}}, []struct{ *charge }{{&charge{Hidden: &Hidden{1}}}},
		outer{Order: 1, Amount: hidden{1}}, outer{ByTax: map[string]*hidden{"full": {1}}},
		outer{Any: []any{1, map[string]any{"a": errors.New("a")}}}, struct{ *outer }{&outer{Any: counter}},
		hidden{order: 1}, &hidden{1}, new(&hidden{1}), struct{ hidden }{hidden{1}},
		struct{ *Hidden }{&Hidden{order: 1}}, skipping{order: 1}, loop, decodedByHand{"a"},
		[]hidden{{}, {1}}, [1][]any{{&hidden{1}}}, errors.New("a"),
		encodedAsEmpty{1}, // within an interface, its method is out of the encoder's reach
	}
	accepted := []any{
		nil, struct{}{}, struct{ _ int }{}, hidden{}, (*hidden)(nil), []hidden{{}}, []hidden{},
		struct{ *Hidden }{}, struct{ *Hidden }{&Hidden{}}, visible{}, partial{order: 1},
		skipping{Cache: "a", visible: visible{1}}, tagged{1, hidden{}}, &encodedAsEmpty{cache: 1},
		[]encodedAsEmpty{{1}}, time.Unix(1, 0), big.NewInt(1), *big.NewInt(1), "{}",
		map[string]int{}, harmless, struct{ *outer }{}, locked, &charge{Hidden: &Hidden{}},
		private{hidden{1}, Hidden{1}, 1}, struct{ *charge }{},
	}
	jobs := NewJobs[any](nil, "jobs")
	for _, value := range refused {
		_, err := jobs.Encode(value)
		if !errors.Is(err, ErrNotApplied) || !strings.Contains(err.Error(), "no exported field") {
			t.Errorf("%T: %v", value, err)
		}
	}
	for _, value := range accepted {
		if _, err := jobs.Encode(value); err != nil {
			t.Errorf("%#v: %v", value, err)
		}
	}
	if _, err := NewJobs[*charge](nil, "jobs").Encode(&charge{Hidden: &Hidden{1}}); err == nil {
		t.Error("a type without an interface has lost its embedded struct")
	}
	if _, err := NewJobs[encodedAsEmpty](nil, "jobs").Encode(encodedAsEmpty{1}); err != nil {
		t.Errorf("a marshaler with a pointer receiver: %v", err)
	}
}

func TestJobTypeIsCheckedBeforeAnyRequest(t *testing.T) {
	type receipt struct{ order int }
	n := newNode(t, pushed)
	jobs := NewJobs[receipt](newClient(t, time.Minute, n.URL), "receipts")
	for _, o := range []EnqueueOptions{{}, {Unique: "a"}, {Delay: time.Hour}} {
		if _, err := jobs.Enqueue(t.Context(), receipt{order: 1}, o); !errors.Is(err, ErrNotApplied) {
			t.Errorf("Enqueue with %+v: %v", o, err)
		}
	}
	_, err := jobs.EnqueueMany(t.Context(), []receipt{{}, {1}}, nil)
	if e, ok := errors.AsType[*Error](err); !ok || e.Step != 2 || !e.Is(ErrNotApplied) {
		t.Errorf("EnqueueMany: %v", err)
	}
	if sent := n.requests(); len(sent) > 0 {
		t.Errorf("the node has received %v", sent)
	}
}

// pointerEncoded has its methods only through a pointer, which package json lacks within a map.
type pointerEncoded struct{ text string }

func (p *pointerEncoded) AppendText(b []byte) ([]byte, error) { return append(b, p.text...), nil }

func (p *pointerEncoded) UnmarshalText(text []byte) error {
	p.text = string(text)
	return nil
}

func TestJobEncodingCallsPointerMethods(t *testing.T) {
	for want, job := range map[string]any{
		`"a"`:       pointerEncoded{"a"},
		`{"a":"<"}`: map[pointerEncoded]pointerEncoded{{"a"}: {"<"}},
	} {
		if got, err := new(jobEncoder[any]).encode(job); string(got) != want || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, want)
		}
	}
}
