package client

import (
	"io"
	"sync/atomic"
	"time"
)

// activity records the signs that an attempt is slow, and not stuck: bytes that move, and answers
// to probes. The attempt's goroutines write it, and the retry loop reads it. The methods that write
// do nothing if the activity is nil.
type activity struct {
	began time.Time
	last  atomic.Int64 // the time.Duration from began to the latest sign

	responding atomic.Bool     // a node has begun a successful response
	onResponse chan<- struct{} // wakes the retry loop then; may be nil

	// These are valid once the attempt has ended.
	connected atomic.Int64  // the time.Duration from began until net/http had a connection
	header    time.Duration // from began until the header of a successful response
}

// touch records a sign of life.
func (a *activity) touch() {
	if a != nil {
		a.last.Store(int64(time.Since(a.began)))
	}
}

// gotConnection records that the request has a connection.
func (a *activity) gotConnection() {
	if a != nil {
		a.connected.Store(int64(time.Since(a.began)))
	}
}

// responseTime returns the time from having a connection to the header of a successful response.
func (a *activity) responseTime() time.Duration {
	return a.header - time.Duration(a.connected.Load())
}

// transferTime returns how long the body of a successful response took to arrive.
func (a *activity) transferTime() time.Duration {
	return max(0, time.Duration(a.last.Load())-a.header)
}

// beginResponse records that the header of a successful response has arrived.
func (a *activity) beginResponse() {
	if a == nil {
		return
	}
	a.touch()
	a.header = time.Since(a.began)
	a.responding.Store(true)
	select {
	case a.onResponse <- struct{}{}:
	default:
	}
}

// track returns a reader that records a sign of life whenever r yields bytes.
func (a *activity) track(r io.Reader) io.Reader { return trackedReader{r, a} }

type trackedReader struct {
	source   io.Reader
	activity *activity
}

func (r trackedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	if n > 0 {
		r.activity.touch()
	}
	return n, err
}
