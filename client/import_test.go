package client

import (
	"errors"
	"fmt"
	"io"
	"math/rand"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"
	"testing/quick"
	"time"

	"github.com/drystone-store/drystone/internal/importclient"
)

// The other tests of Client.Import are in package importclient.

func TestImportResultHasEveryField(t *testing.T) {
	random := rand.New(rand.NewSource(1))
	for range 20 {
		value, _ := quick.Value(reflect.TypeFor[importclient.Result](), random)
		want := value.Interface().(importclient.Result)
		if got := newImportResult(want); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}

func TestImportErrors(t *testing.T) {
	n := newNode(t, says(200, `{"max_value_bytes":10,"token_prefix":"YS8=","conflict":1}`))
	c := newClient(t, time.Minute, n.URL)
	for want, input := range map[error]io.Reader{
		ErrForbidden:     strings.NewReader(`{"type":"key","name":"b/1","value":""}`),
		ErrExists:        strings.NewReader(`{"type":"key","name":"a/1","value":""}`),
		io.ErrClosedPipe: iotest.ErrReader(io.ErrClosedPipe),
	} {
		_, err := c.Import(t.Context(), input, ImportOptions{})
		if _, ok := errors.AsType[*ImportError](err); !ok || !errors.Is(err, want) {
			t.Errorf("got %#v, want an *ImportError with %v", err, want)
		}
	}
}
