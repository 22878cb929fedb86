package overview

import (
	"context"
	"slices"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

const (
	// MaxQueues is the number of queues after which a scan ends.
	MaxQueues = 100_000

	queuesPerRead = 250
	// recheckDelay must exceed the time between a busy worker's ack and its next reserve.
	recheckDelay = 300 * time.Millisecond
	// maxRechecked bounds the one read that checks stuck queues again. Further queues that seem stuck
	// are reported without that check.
	maxRechecked = 1000
	// abandonedWait is how much longer a request waits for its turn once its caller seems to have
	// left. A client that has only closed its side of the connection still expects the response.
	abandonedWait = 100 * time.Millisecond
)

// Node is the node whose queues are scanned: a *gateway.Gateway, or a fake in tests.
type Node interface {
	QueryLocal(ctx context.Context, timeout time.Duration, query []byte) api.ReadResult
}

// Request selects a page of the sorted queues whose names begin with Prefix.
type Request struct {
	Prefix        string
	Order         Order
	Reverse       bool
	Offset, Limit int
	// LogTime is the leader's log time. The node's own state lags behind it in an idle cluster.
	LogTime  uint64
	Deadline time.Time
	// Abandoned is closed when the caller has left. The request then soon stops waiting.
	Abandoned <-chan struct{}
}

// Queue is a row of native.ListQueues with its trouble.
type Queue struct {
	execution.Row
	Trouble Trouble
}

// Result is the requested page, with counts that cover all scanned queues.
type Result struct {
	Queues    []*Queue
	Total     int
	Troubles  [Stuck + 1]int // indexed by Trouble
	Truncated bool           // the scan has ended at MaxQueues
	LogTime   uint64         // the time from which to compute ages
}

// Scanner scans the queues of one node. It is safe for concurrent use.
type Scanner struct {
	node Node
	slot chan struct{} // full while a scan reads pages, and for as long again
}

// NewScanner returns a scanner. A node should have only one.
func NewScanner(node Node) *Scanner { return &Scanner{node: node, slot: make(chan struct{}, 1)} }

// scan is the state of one request.
type scan struct {
	Request
	node     Node
	result   Result
	suspects []native.InspectedQueue // they seem stuck, and are not yet in the result
}

// Scan returns the requested page, or the code of the read that has failed.
func (s *Scanner) Scan(r Request) (Result, api.Code) {
	current := scan{Request: r, node: s.node, result: Result{LogTime: r.LogTime}}
	if code := current.readPages(s.slot); code != "" {
		return Result{}, code
	}
	if code := current.recheckSuspects(); code != "" {
		return Result{}, code
	}
	current.sortAndTrim()
	result := current.result
	result.Queues = result.Queues[min(r.Offset, len(result.Queues)):]
	return result, ""
}

// readPages waits for the slot, and then adds each queue to the result or to the suspects.
func (s *scan) readPages(slot chan struct{}) api.Code {
	if !s.takeSlot(slot) {
		return api.CodeOverload
	}
	// After a scan of 20 ms, the slot stays full for another 20 ms. So even clients that poll without
	// a pause leave half of the time to writes.
	start := time.Now()
	defer func() { time.AfterFunc(time.Since(start), func() { <-slot }) }()

	list := native.ListQueues{ListStacks: native.ListStacks{Prefix: s.Prefix, Limit: queuesPerRead}}
	for {
		read := s.query(native.EncodeInspectionQuery(list))
		if read.Code != "" {
			return read.Code
		}
		page, _ := read.View.(native.InspectedPage)
		s.addPage(page)
		if page.Next == "" {
			return ""
		}
		if s.result.Total >= MaxQueues {
			s.result.Truncated = true
			return ""
		}
		if time.Now().After(s.Deadline) {
			return api.CodeOverload
		}
		list.After = page.Next
	}
}

// takeSlot waits for the slot, and reports whether it has got it in time.
func (s *scan) takeSlot(slot chan struct{}) bool {
	select {
	case slot <- struct{}{}:
		return true
	case <-time.After(time.Until(s.Deadline)):
		return false
	case <-s.Abandoned:
	}
	select {
	case slot <- struct{}{}:
		return true
	case <-time.After(abandonedWait):
		return false
	}
}

func (s *scan) query(query []byte) api.ReadResult {
	timeout := max(time.Until(s.Deadline), time.Millisecond)
	return s.node.QueryLocal(context.Background(), timeout, query)
}

func (s *scan) addPage(page native.InspectedPage) {
	s.result.LogTime = max(s.result.LogTime, page.LogTime)
	s.result.Total += len(page.Queues)
	for i := range page.Queues {
		q := &page.Queues[i]
		trouble := troubleOf(q, seemsStalled(q, s.result.LogTime))
		if trouble == Stuck && len(s.suspects) < maxRechecked {
			s.suspects = append(s.suspects, *q)
		} else {
			s.add(q, trouble)
		}
	}
	// Keep the memory proportional to the requested rows, and not to the number of queues.
	if len(s.result.Queues) > 2*(s.Offset+s.Limit) {
		s.sortAndTrim()
	}
}

// recheckSuspects adds the suspects to the result. One is stuck only if it makes no progress during
// recheckDelay.
func (s *scan) recheckSuspects() api.Code {
	if len(s.suspects) == 0 {
		return ""
	}
	time.Sleep(min(recheckDelay, time.Until(s.Deadline)/2))
	names := make([]native.QueueName, len(s.suspects))
	for i := range s.suspects {
		names[i].Name = s.suspects[i].Name // only database 0 has queues with workers
	}
	read := s.query(native.EncodeSampleQuery(names))
	if read.Code != "" {
		return read.Code
	}
	samples, _ := read.View.([]native.QueueSample)
	byName := make(map[native.QueueName]*native.QueueSample, len(samples))
	for i := range samples {
		byName[samples[i].QueueName] = &samples[i]
	}
	for i := range s.suspects {
		q := &s.suspects[i]
		s.add(q, troubleOf(q, !hasProgressed(q, byName[names[i]])))
	}
	return ""
}

func (s *scan) add(q *native.InspectedQueue, trouble Trouble) {
	s.result.Troubles[trouble]++
	s.result.Queues = append(s.result.Queues, &Queue{Row: q.Row, Trouble: trouble})
}

// sortAndTrim sorts the result, and drops the queues behind the requested page.
func (s *scan) sortAndTrim() {
	queues := s.result.Queues
	slices.SortFunc(queues, s.compare)
	s.result.Queues = slices.Delete(queues, min(s.Offset+s.Limit, len(queues)), len(queues))
}
