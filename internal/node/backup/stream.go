package backup

import (
	"bufio"
	"io"
	"sync"
	"time"
)

// Stream is a destination for a full backup, such as a download, whose reader times out if no bytes
// arrive. Full.WriteTo sends keepalives to a Stream.
type Stream interface {
	io.Writer
	// Push flushes the written bytes to the reader, without waiting for more.
	Push()
}

// A frozen state may take long to produce its next bytes, for example if the program first copies
// its database to a file. Meanwhile a Stream gets an empty state record as a keepalive at each
// keepaliveInterval, up to maxKeepalives in a row.
const (
	keepaliveInterval = 500 * time.Millisecond
	maxKeepalives     = int(time.Hour / keepaliveInterval)
	maxFailureBytes   = 1 << 10
)

// keepalive forwards the bytes that a frozen state writes. Its mutex lets a timer insert keepalive
// records between those writes.
type keepalive struct {
	mu     sync.Mutex
	state  io.Writer
	silent int // how many keepaliveIntervals have passed since the last Write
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

// streamState writes the state to records like writeState, and sends keepalives while the state
// writes nothing. The output passes from records through the encoder e and the buffer out to the
// Stream. If the state fails after the first bytes were sent, a failure record gives the reader the
// cause.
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
	defer stop() // also stop the keepalives if the state's WriteTo panics
	err := f.writeState(k)
	if stop(); err != nil && e.written > int64(out.Buffered()) {
		cause := err.Error()
		send(recordFailure, cause[:min(len(cause), maxFailureBytes)])
	}
	return err
}
