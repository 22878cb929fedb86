package web

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/api"
	"github.com/drystone-store/drystone/internal/faults"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/idempotency"
	"github.com/drystone-store/drystone/internal/operation"
	"github.com/drystone-store/drystone/internal/words"
)

// Faults must work without a quorum, so the log cannot deduplicate them. Two tables on each node
// do. The idempotency key goes along to the nodes that carry a request out, and each of them does
// its part once. And the node that took the request copies the whole reply to all nodes that it
// reaches, and asks them for it before it does anything: so a retry on any node gets the first
// reply, also after a restart, and a key that was used for a fault at another node is noticed.

// faultKeys are a node's deduplication tables for faults. They hold faultLists in JSON.
type faultKeys struct {
	parts   idempotency.Table // what this node did itself
	replies idempotency.Table // what the client was answered
}

// faultRecord is what a node has stored under an idempotency key.
type faultRecord struct {
	Request string     `json:"request"`         // its digest; "": the key is not known
	Reply   *faultList `json:"reply,omitempty"` // nil: only this node's part is known
}

const faultRecordPath = "/v1/faults/replies/"

func (k *faultKeys) find(key string) (r faultRecord) {
	var reply []byte
	if r.Request, reply = k.replies.Find(key); reply != nil {
		r.Reply = decodeFaults(reply)
	} else {
		r.Request, _ = k.parts.Find(key)
	}
	return r
}

// store keeps the reply of a record, unless the key has one. It returns the one that is kept.
func (k *faultKeys) store(ctx context.Context, key string, r faultRecord) ([]byte, error) {
	reply, _, err := k.replies.Do(ctx, key, r.Request, func() ([]byte, error) {
		return r.Reply.encode(), nil
	})
	return reply, err
}

// faultRequest is a request to one of the routes about faults.
type faultRequest struct {
	*Exchange
	ctx   context.Context // ends at the deadline
	key   string          // the idempotency key, or ""
	node  FaultInjector
	keys  *faultKeys
	local bool // it is for this node alone

	digest  string              // of a write with a key: identifies what it asks for
	reached []*api.MemberStatus // the nodes that answered when they were asked for the key
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// isNew looks up the key of a write. If it returns false, it has already sent the first reply, or
// an error response. request is the write in a form that is the same on all nodes.
func (q *faultRequest) isNew(request string) bool {
	if q.key == "" {
		return true
	}
	q.digest = digestOf(request)
	records := []faultRecord{q.keys.find(q.key)}
	if records[0].Reply == nil && !q.local {
		records = append(records, q.askForRecords()...)
	}
	replay := slices.IndexFunc(records, func(r faultRecord) bool {
		return r.Request == q.digest && r.Reply != nil
	})
	reused := slices.ContainsFunc(records, func(r faultRecord) bool {
		return r.Request != "" && r.Request != q.digest
	})
	switch {
	case replay >= 0:
		q.w.Header()["Idempotency-Replayed"] = headerTrue
		q.sendFaults(*records[replay].Reply)
	case reused:
		q.failFault(idempotency.ErrKeyReused)
	case q.keys.replies.Full():
		q.failFault(idempotency.ErrTableFull)
	default:
		return true
	}
	return false
}

// askForRecords returns what the other nodes have under the key. A frozen node never answers, so
// this takes a quarter of the request's time at most, and ends with the first stored reply.
func (q *faultRequest) askForRecords() (records []faultRecord) {
	ctx, cancel := context.WithTimeout(q.ctx, q.Call.Timeout()/4)
	defer cancel()
	var mu sync.Mutex
	eachNode(q.otherNodes(), func(m *api.MemberStatus) {
		var r faultRecord
		_, err := q.callNode(ctx, m, http.MethodGet, faultRecordPath+operation.Segment(q.key), "", &r)
		if err != nil && !isNoSuchFault(err) {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		records, q.reached = append(records, r), append(q.reached, m)
		if r.Reply != nil {
			cancel()
		}
	})
	return records
}

// doPart does this node's part of a write, once for its key.
func (q *faultRequest) doPart(do func() ([]api.Fault, error)) (faultList, error) {
	part, replayed, err := q.keys.parts.Do(q.ctx, q.key, q.digest, func() ([]byte, error) {
		faults, err := do()
		return faultList{Faults: faults}.encode(), err
	})
	if err != nil {
		return faultList{}, err
	}
	l := decodeFaults(part)
	l.executed = !replayed
	return *l, nil
}

// finish sends the reply to a write. Under a key it first stores it, here and at the other nodes.
func (q *faultRequest) finish(l faultList) {
	if q.key != "" && !l.executed {
		q.w.Header()["Idempotency-Replayed"] = headerTrue
	}
	if q.key != "" && !q.local {
		// After an error, here or below, the parts are still not done twice.
		if first, err := q.keys.store(q.ctx, q.key, faultRecord{q.digest, &l}); err == nil {
			l = *decodeFaults(first)
		}
		record := fmt.Sprintf(`{"request":%q,"reply":%s}`, q.digest, l.encode())
		eachNode(q.reached, func(m *api.MemberStatus) {
			path := faultRecordPath + operation.Segment(q.key)
			_, _ = q.callNode(q.ctx, m, http.MethodPut, path, record, new(faultRecord))
		})
	}
	q.sendFaults(l)
}

// showRecord answers with what this node has under the key in the path.
func (q *faultRequest) showRecord() {
	key, ok := q.Name(0)
	if !ok {
		return
	}
	r := q.keys.find(key)
	if r.Request == "" {
		q.Fail(gateway.NewError(gateway.CodeNoSuchFault,
			"This node has no record for the Idempotency-Key "+words.Quote(key)+"."))
		return
	}
	q.sendJSON(r)
}

// storeRecord keeps a reply that another node has given under the key in the path.
func (q *faultRequest) storeRecord() {
	var ok bool
	if q.key, ok = q.Name(0); !ok {
		return
	}
	body, ok := q.ReadBody(gateway.JSON)
	if !ok {
		return
	}
	var r faultRecord
	if len(body) > maxFaultReplyBytes || json.Unmarshal(body, &r) != nil || r.Reply == nil ||
		len(r.Request) != 2*sha256.Size {
		q.Failf(gateway.CodeBadRequest, "The body must have request and reply, as GET of this route "+
			"returns them, in at most %d bytes.", maxFaultReplyBytes)
		return
	}
	if _, err := q.keys.store(q.ctx, q.key, r); err != nil {
		q.failFault(err)
		return
	}
	q.showRecord()
}

// failFault sends the error response for a write that was not done.
func (q *faultRequest) failFault(err error) {
	var refused *gateway.Error
	var ofProcess *faults.ProcessError
	switch {
	case errors.Is(err, idempotency.ErrKeyReused):
		q.Fail(gateway.KeyReused(q.key))
	case errors.Is(err, idempotency.ErrTableFull):
		p := gateway.NewError(api.CodeTableFull, fmt.Sprintf("The replies to faults with an "+
			"Idempotency-Key fill their table: %d MiB is the limit, and each is kept for %.0f minutes.",
			idempotency.MaxBytes>>20, idempotency.Retention.Minutes()))
		p.Next = "Retry later, or send the request without a key."
		q.Fail(p)
	case errors.As(err, &refused):
		q.Fail(refused)
	case errors.As(err, &ofProcess):
		p := gateway.NewError(gateway.CodeFaultRefused, words.Sentence(ofProcess.Detail))
		if ofProcess.Next != "" {
			p.Next = ofProcess.Next
		}
		q.Fail(p)
	case q.ctx.Err() != nil:
		q.Fail(gateway.NewError(gateway.CodeFaultRefused,
			"An earlier request with this Idempotency-Key is still being executed."))
	default:
		q.Fail(gateway.NewError(gateway.CodeFaultRefused, words.Sentence(err.Error())))
	}
}
