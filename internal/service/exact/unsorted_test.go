package exact_test

import (
	"io"
	"strconv"
	"testing"

	"github.com/drystone-store/drystone/internal/service/exact"
)

func TestWriteUnsortedHasTheSameLength(t *testing.T) {
	type row struct {
		Name string
		N    int
	}
	type state struct {
		Plain  map[int]row
		Shared map[string]*row
	}
	s := state{map[int]row{}, map[string]*row{}}
	for i := range 1000 {
		s.Plain[i*i] = row{strconv.Itoa(i), i % 3}
		s.Shared[strconv.Itoa(i)] = &row{N: i}
		s.Shared["half"+strconv.Itoa(i)] = s.Shared[strconv.Itoa(i/2)]
	}
	of, err := exact.For[state]()
	if err != nil {
		t.Fatal(err)
	}
	frozen := of.Freeze(&s)
	want, _ := frozen.WriteTo(io.Discard)
	if got, err := frozen.WriteUnsorted(io.Discard); got != want || want == 0 || err != nil {
		t.Errorf("%d bytes and the error %v, want %d bytes", got, err, want)
	}
}
