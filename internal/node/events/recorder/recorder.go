// Package recorder writes the events of a running cluster to a file, ordered by time.
package recorder

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/node/events"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

const (
	// maxDelay is how long an event is held back before it is written, so that earlier events that
	// arrive late from other nodes can be sorted in before it.
	maxDelay = time.Second
	// silenceTimeout is how long a stream may be silent before the recorder tries another node. A
	// running node sends events all the time.
	silenceTimeout = 2 * time.Second
	// reconnectBackoff is the delay before the recorder tries all nodes again.
	reconnectBackoff = 100 * time.Millisecond
)

// Recorder is a recording in progress. A nil Recorder ignores all calls.
type Recorder struct {
	file *events.File
	at   events.Cursor // position in the event stream; only the goroutine in run uses it
	stop context.CancelFunc
	done chan struct{}

	mu      sync.Mutex
	pending []timedLine // events that are not written yet, oldest first
}

type timedLine struct {
	ms        float64
	line      []byte
	arrivedAt time.Time
}

// Start starts to record a cluster, beginning with the past events that its nodes still hold.
// addresses are the nodes' HTTP addresses, as host:port. Every node relays the events of the whole
// cluster, so the recorder reads from one node, and moves to the next if that node fails. path and
// source are passed to events.Create.
func Start(path, source string, nodes []uint64, addresses []string) (*Recorder, error) {
	file, err := events.Create(path, source, nodes)
	if err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &Recorder{file: file, stop: stop, done: make(chan struct{})}
	go r.run(ctx, addresses)
	return r, nil
}

// Add records an event that the caller has observed itself and that no node reports, with the
// current time. node is the node that the event concerns, or 0.
func (r *Recorder) Add(node uint64, b events.Body) {
	if r != nil {
		r.insert([][]byte{events.Event{At: time.Now().UnixMicro(), Node: node, Of: b}.Append(nil)})
	}
}

// End stops the recording, and returns any error from writing the file.
func (r *Recorder) End() error {
	if r == nil {
		return nil
	}
	r.stop()
	<-r.done
	return r.file.Close()
}

// run records until ctx ends.
func (r *Recorder) run(ctx context.Context, addresses []string) {
	defer close(r.done)
	for ctx.Err() == nil {
		for _, address := range addresses {
			r.follow(ctx, address)
		}
		ctxtime.Sleep(ctx, reconnectBackoff)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.write(len(r.pending))
}

// follow records the event stream of a node until it fails or falls silent.
func (r *Recorder) follow(ctx context.Context, address string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	silent := time.AfterFunc(silenceTimeout, cancel)
	defer silent.Stop()
	// Request all past events that the nodes still hold. After a reconnect, Last-Event-ID has a
	// position for each node that was already seen, and the stream resumes there instead.
	url := fmt.Sprintf("http://%s/v1/events?past_ms=%d", address, events.MostPast.Milliseconds())
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return
	}
	if r.at != nil {
		request.Header.Set("Last-Event-ID", r.at.String())
	}
	response, err := httpclient.Direct.Do(request)
	if err != nil {
		return
	}
	defer response.Body.Close()
	stream := events.NewStream(response.Body)
	for b, err := stream.Next(); err == nil; b, err = stream.Next() {
		silent.Reset(silenceTimeout)
		r.at = b.At
		r.insert(b.Lines)
	}
}

// insert adds events to the pending list, sorted by time. It then writes the oldest events, up to
// the first that arrived less than maxDelay ago. The delay counts from an event's arrival and not
// from its timestamp, because the past events of one node may arrive after the newest events of
// another.
func (r *Recorder) insert(lines [][]byte) {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	for _, line := range lines {
		r.pending = append(r.pending, timedLine{timeOf(line), line, now})
	}
	slices.SortStableFunc(r.pending, func(a, b timedLine) int { return cmp.Compare(a.ms, b.ms) })
	n := 0
	for n < len(r.pending) && now.Sub(r.pending[n].arrivedAt) > maxDelay {
		n++
	}
	r.write(n)
}

// write writes the first n pending events. The caller holds mu.
func (r *Recorder) write(n int) {
	for _, e := range r.pending[:n] {
		r.file.Writer.Write(e.line)
	}
	r.pending = slices.Delete(r.pending, 0, n)
}

// timeOf returns the timestamp in an event's first JSON field, or 0 if it cannot be parsed.
func timeOf(line []byte) float64 {
	value, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte(`{"at":`)), []byte{','})
	ms, _ := strconv.ParseFloat(string(value), 64)
	return ms
}
