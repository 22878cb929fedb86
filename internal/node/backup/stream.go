package backup

import (
	"bufio"
	"io"
	"sync"
	"time"
)

// Stream is the destination of a full backup whose reader gives up if no bytes arrive.
type Stream interface {
	io.Writer
	// Push flushes the written bytes to the reader, without waiting for more.
	Push()
}

// A state may take long to produce its next bytes, for example if its database is copied to a file
// first. Meanwhile a Stream gets an empty state record at each keepaliveInterval, up to
// maxKeepalives in a row.
const (
	keepaliveInterval = 500 * time.Millisecond
	maxKeepalives     = int(time.Hour / keepaliveInterval)
	maxFailureBytes   = 1 << 10
)

// keepalive passes the state's writes on, and lets a timer write keepalive records between them.
type keepalive struct {
	mu     sync.Mutex
	state  io.Writer
	silent int // intervals since the state has written
}

func (k *keepalive) Write(b []byte) (int, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.silent = 0
	return k.state.Write(b)
}

// run calls send in each interval in which the state has written nothing, until done is closed.
func (k *keepalive) run(done <-chan struct{}, send func()) {
	ticker := time.NewTicker(keepaliveInterval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
		}
		k.mu.Lock()
		if k.silent++; k.silent > 1 && k.silent <= maxKeepalives {
			send()
		}
		k.mu.Unlock()
	}
}

// streamState writes the state like writeState, and sends keepalives while the state writes
// nothing. e writes to the Stream through out. If the state fails after the first bytes were sent,
// a last record gives the reader the cause.
func (f *Full) streamState(to Stream, out *bufio.Writer, e *encoder, records io.Writer) error {
	send := func(kind uint32, payload string) {
		if e.record(kind, []byte(payload)); out.Flush() == nil {
			to.Push()
		}
	}
	k, done := &keepalive{state: records}, make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() { k.run(done, func() { send(recordState, "") }) })
	stop := sync.OnceFunc(func() { close(done); running.Wait() })
	defer stop() // the state may panic
	err := f.writeState(k)
	if stop(); err != nil && e.written > int64(out.Buffered()) {
		cause := err.Error()
		send(recordFailure, cause[:min(len(cause), maxFailureBytes)])
	}
	return err
}
