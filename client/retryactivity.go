package client

import (
	"io"
	"math"
	"net"
	"sync/atomic"
	"time"
)

// activity records the signs that an attempt is slow, and not stuck: bytes that move, and answers
// to probes. The attempt's goroutines write it, and the retry loop reads it.
type activity struct {
	began       time.Time
	last        atomic.Int64 // the time.Duration from began to the latest sign of life
	connected   atomic.Int64 // the time.Duration from began until net/http had a connection
	connections atomic.Int32 // connections on which the request may have been sent
	socket      atomic.Pointer[net.Conn]
	unread      atomic.Int64 // unread bytes of the request's body, and later of the response's

	onResponse chan<- struct{} // wakes the retry loop; may be nil
	responding atomic.Bool     // a successful response has begun; header and length are valid
	header     time.Duration   // the time from began until the response's header arrived
	length     int64           // the length of the response's body
}

// touch records a sign of life.
func (a *activity) touch() { a.last.Store(int64(time.Since(a.began))) }

// gotConnection records that net/http has a connection for the request.
func (a *activity) gotConnection(socket net.Conn) {
	a.connected.Store(int64(time.Since(a.began)))
	a.connections.Add(1)
	a.socket.Store(&socket)
}

// responseTime returns the time from having a connection to the header of a successful response.
func (a *activity) responseTime() time.Duration {
	return a.header - time.Duration(a.connected.Load())
}

// transferTime returns how long the body of a successful response took to arrive.
func (a *activity) transferTime() time.Duration {
	return max(0, time.Duration(a.last.Load())-a.header)
}

// beginResponse records that the header of a successful response has arrived. A body of unknown
// length, which is negative, counts as endless.
func (a *activity) beginResponse(length int64) {
	if length < 0 {
		length = math.MaxInt64
	}
	a.header = time.Since(a.began)
	a.length = length
	a.last.Store(int64(a.header))
	a.unread.Store(length)
	a.responding.Store(true)
	select {
	case a.onResponse <- struct{}{}:
	default:
	}
}

// moved records that n bytes of a body were read.
func (a *activity) moved(n int) {
	if n > 0 {
		a.unread.Add(-int64(n))
		a.touch()
	}
}

// bytesLeft returns how many bytes of the current transfer have not reached their receiver. For an
// upload it includes the socket's send queue, which can hold several seconds of data.
func (a *activity) bytesLeft() int64 {
	if socket := a.socket.Load(); socket != nil && !a.responding.Load() {
		return a.unread.Load() + unacknowledgedBytes(*socket)
	}
	return a.unread.Load()
}

// trackedReader records the progress of a body.
type trackedReader struct {
	source   io.Reader
	activity *activity
}

func (r trackedReader) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	r.activity.moved(n)
	return n, err
}
