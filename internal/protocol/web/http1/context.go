package http1

import (
	"bufio"
	"context"
	"errors"
	"os"
	"sync"
	"time"
)

// connContext is the context of a connection's plain requests. It is cancelled when the client
// disconnects. To notice that, a goroutine must read from the connection while the handler runs.
// Few handlers wait for their context, so that goroutine starts only when Done is called.
type connContext struct {
	context.Context
	cancel context.CancelFunc
	conn   *conn

	mu       sync.Mutex
	wanted   bool          // Done was called during this request
	bodyRead bool          // a handler is running, and has no request body left to read
	watched  chan struct{} // closed when the goroutine in watch ends; nil if none was started
}

func (x *connContext) Done() <-chan struct{} {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.wanted = true
	x.startWatching()
	return x.Context.Done()
}

func (x *connContext) setBodyRead(read bool) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.bodyRead = read
	x.startWatching()
}

// startWatching starts the goroutine that detects a disconnect, once Done has been called and the
// request body has been read. The caller holds mu.
func (x *connContext) startWatching() {
	if x.wanted && x.bodyRead && x.watched == nil {
		x.watched = make(chan struct{})
		x.conn.socket.SetReadDeadline(time.Time{})
		go x.watch(x.watched)
	}
}

// watch waits for more bytes from the client, and cancels the context if the connection ends first.
// Bytes that arrive stay in the buffer for the next request.
func (x *connContext) watch(done chan<- struct{}) {
	defer close(done)
	in := x.conn.in
	_, err := in.Peek(in.Buffered() + 1)
	if err != nil && err != bufio.ErrBufferFull && !errors.Is(err, os.ErrDeadlineExceeded) {
		x.cancel()
	}
}

// stopWatching stops the goroutine that detects a disconnect, and waits for it. The connection loop
// may then read from the connection again.
func (x *connContext) stopWatching() {
	x.mu.Lock()
	watched := x.watched
	x.wanted, x.bodyRead, x.watched = false, false, nil
	x.mu.Unlock()
	if watched != nil {
		x.conn.socket.SetReadDeadline(time.Unix(1, 0))
		<-watched
	}
}
