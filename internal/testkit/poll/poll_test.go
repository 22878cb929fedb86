package poll

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

// panickingTest panics with the message of a failure.
type panickingTest struct{ testing.TB }

func (panickingTest) Fatalf(format string, args ...any) { panic(fmt.Sprintf(format, args...)) }

func TestTimeoutReportsLastError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer func() {
			const want = "timed out after 1h0m0s waiting for: a leader\nno majority"
			if got := recover(); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}()
		try := func() error { return errors.New("no majority") }
		Succeeds(panickingTest{t}, "a leader", try, Every(time.Minute), Within(time.Hour))
	})
}
