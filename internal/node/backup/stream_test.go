package backup

import (
	"bytes"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// timedStream measures the longest time between two pushes.
type timedStream struct {
	bytes.Buffer
	last    time.Time
	longest time.Duration
}

func (s *timedStream) Push() { s.last, s.longest = time.Now(), max(s.longest, time.Since(s.last)) }

// lateState writes its first byte after a delay.
type lateState time.Duration

func (d lateState) WriteTo(w io.Writer) (int64, error) {
	time.Sleep(time.Duration(d))
	n, err := io.WriteString(w, "state")
	return int64(n), err
}

func TestStreamStaysAliveWhileTheStateIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &timedStream{last: time.Now()}
		full := &Full{State: lateState(10 * time.Minute)}
		if _, err := full.WriteTo(s); err != nil {
			t.Fatal(err)
		}
		if s.Push(); s.longest > time.Second {
			t.Errorf("the stream was silent for %v", s.longest)
		}
		d, err := newDecoder(s, "the stream")
		if err != nil {
			t.Fatal(err)
		}
		if state, err := io.ReadAll(&stateReader{decoder: d}); string(state) != "state" || err != nil {
			t.Errorf("the backup has %q, %v", state, err)
		}
	})
}
