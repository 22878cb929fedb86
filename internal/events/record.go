package events

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/httpclient"
)

const (
	// late is how much later than others the events of a node may come, in ms.
	late = 1000
	// silence is after how long another node is asked: one that runs tells something all the time.
	silence = 2 * time.Second
	// absentPause is how long after nobody answered the nodes are asked again.
	absentPause = 100 * time.Millisecond
)

// Recording is what a cluster does, on its way to a file. A nil one takes nothing.
type Recording struct {
	file *File
	*recorder
	stop context.CancelFunc
	done chan struct{}
}

// Start begins to record a cluster, with what the nodes remember. addresses are those of their
// fronts, as host:port: any node tells of all, and when it dies another goes on. path and source
// are as for Create.
func Start(path, source string, nodes []uint64, addresses []string) (*Recording, error) {
	file, err := Create(path, source, nodes)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &Recording{
		file: file, recorder: newRecorder(file.Writer), stop: stop, done: make(chan struct{}),
	}
	go func() {
		defer close(r.done)
		r.run(ctx, addresses)
	}()
	return r, nil
}

// Tell adds something that happens now, which the nodes do not tell. node may be 0.
func (r *Recording) Tell(node uint64, b Body) {
	if r != nil {
		r.take([][]byte{Event{now(), node, b}.Append(nil)})
	}
}

// End ends the recording. The error is that of the file.
func (r *Recording) End() error {
	if r == nil {
		return nil
	}
	r.stop()
	<-r.done
	return r.file.Close()
}

// recorder puts the events of all nodes in their order.
type recorder struct {
	at Cursor

	mu   sync.Mutex
	out  *Writer
	held []moment // ascending
}

func newRecorder(out *Writer) *recorder { return &recorder{out: out} }

// run takes what the nodes tell until ctx ends.
func (r *recorder) run(ctx context.Context, addresses []string) {
	for ctx.Err() == nil {
		for _, address := range addresses {
			r.listen(ctx, address)
		}
		select {
		case <-time.After(absentPause):
		case <-ctx.Done():
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.write(len(r.held))
}

type moment struct {
	at   float64 // ms
	line []byte
}

// listen takes events from a node until it does not answer any more.
func (r *recorder) listen(ctx context.Context, address string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(silence, cancel)
	defer silent.Stop()
	// Nodes that were not heard yet begin with what they remember.
	url := fmt.Sprintf("http://%s/v1/events?past_ms=%d", address, MostPast.Milliseconds())
	q, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return
	}
	if r.at != nil {
		q.Header.Set("Last-Event-ID", r.at.String())
	}
	reply, err := httpclient.Direct.Do(q)
	if err != nil {
		return
	}
	defer reply.Body.Close()
	s := NewStream(reply.Body)
	for b, err := s.Next(); err == nil; b, err = s.Next() {
		silent.Reset(silence)
		r.at = b.At
		r.take(b.Lines)
	}
}

// take sorts events in, and writes those that no other can come before.
func (r *recorder) take(lines [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, line := range lines {
		r.held = append(r.held, moment{timeOf(line), line})
	}
	slices.SortStableFunc(r.held, func(a, b moment) int {
		switch {
		case a.at < b.at:
			return -1
		case a.at > b.at:
			return 1
		}
		return 0
	})
	n := 0
	for n < len(r.held) && r.held[n].at < r.held[len(r.held)-1].at-late {
		n++
	}
	r.write(n)
}

func (r *recorder) write(n int) {
	for _, m := range r.held[:n] {
		r.out.Write(m.line)
	}
	r.held = slices.Delete(r.held, 0, n)
}

// timeOf reads when an event happened. It is the first of its fields.
func timeOf(line []byte) float64 {
	value, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"at":`)), []byte{','})
	at, _ := strconv.ParseFloat(string(value), 64) // 0: it goes first
	return at
}
