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

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/node/faults"
	"github.com/drystone-store/drystone/internal/protocol/idempotency"
)

// Requests to inject or heal a fault must work without a quorum, so they cannot be deduplicated
// through the Raft log. Instead, each node has two in-memory tables, indexed by idempotency key.
//
// The first table holds the node's own results. A request is forwarded with its key to every node
// that must act on it, and each node acts only once per key.
//
// The second table holds complete replies. The node that receives a request first asks the other
// nodes for a stored reply, and afterwards copies its reply to all nodes that responded. So a retry
// gets the first reply from any node, even from one that has restarted, and a key that is reused
// for a different fault is detected.
//
// A reply is kept for ten minutes after its request has succeeded, so that a retry does not kill a
// node twice, or bring back a fault that was healed. The key of a failed request can be reused.

// In both tables, the idempotency key is qualified by the name of the caller's token; see
// faultRequest.scopedKey.

// faultKeys holds a node's deduplication tables for fault requests. Each value is a faultList in
// JSON.
type faultKeys struct {
	actions idempotency.Table // results of injecting or healing faults on this node alone
	replies idempotency.Table // replies sent to clients, merged from all nodes' results
}

// faultRecord is a node's deduplication entry for a request to inject or heal a fault. Nodes
// exchange these entries, so that a retry gets the same reply from any node.
type faultRecord struct {
	// Request is the SHA-256 digest of the request, or "" if the node has no entry for the idempotency
	// key.
	Request string `json:"request"`
	// Reply is the reply that the client was sent, merged from all nodes' results. It is nil if this
	// node has executed the request locally but has not stored the merged reply.
	Reply *faultList `json:"reply,omitempty"`
}

const faultRecordPath = "/v1/faults/replies/"

func (k *faultKeys) find(key string) (r faultRecord) {
	var reply []byte
	if r.Request, reply = k.replies.Find(key); reply != nil {
		r.Reply = decodeFaults(reply)
	} else {
		r.Request, _ = k.actions.Find(key)
	}
	return r
}

// store saves r.Reply under an idempotency key, unless the key already has a reply. It returns the
// reply that the key has afterwards.
func (k *faultKeys) store(ctx context.Context, key string, r faultRecord) ([]byte, error) {
	reply, _, err := k.replies.Do(ctx, key, r.Request, func() ([]byte, error) {
		return r.Reply.encode(), nil
	})
	return reply, err
}

// faultRequest is a request to a route under /v1/faults.
type faultRequest struct {
	*Exchange
	ctx    context.Context // ends at the request's deadline
	key    string          // the idempotency key, or ""
	node   FaultInjector
	keys   *faultKeys
	leases *faultLeases
	local  bool // ?local=true: do not forward the request to other nodes

	digest   string              // hash of the request; set for writes with an idempotency key
	unscoped bool                // retries a request that had no token; see adoptUnscoped
	reached  []*api.MemberStatus // nodes that responded to the lookup of the idempotency key
}

// scopedKey returns the idempotency key together with the name of the caller's token, or "" if the
// request has no key. Neither part can contain a space.
func (q *faultRequest) scopedKey() string {
	if name := q.Call.Principal().Name; name != "" && q.key != "" && !q.unscoped {
		return name + " " + q.key
	}
	return q.key
}

// adoptUnscoped detects a retry whose first attempt was sent without a token, and so was stored
// under the idempotency key alone. If this node has such an entry for the same request, and none
// under the token's name, it sets q.unscoped. scopedKey then omits the token's name, so that the
// retry finds the entry.
func (q *faultRequest) adoptUnscoped(request string) {
	if q.keys.find(q.scopedKey()).Request == "" && q.keys.find(q.key).Request == digestOf(request) {
		q.unscoped = true
	}
}

func digestOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// isNew reports whether a request to inject or heal a fault should be executed. It looks up the
// idempotency key on this node and on the others. If it returns false, it has already sent the
// stored reply or an error. request is a canonical form of the request, used to detect a reused
// key.
func (q *faultRequest) isNew(request string) bool {
	if q.key == "" {
		return true
	}
	q.digest = digestOf(request)
	q.adoptUnscoped(request)
	records := []faultRecord{q.keys.find(q.scopedKey())}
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

// askForRecords fetches the other nodes' deduplication entries for the idempotency key. It stops at
// the first entry that has a reply. It waits for at most a quarter of the request's timeout,
// because a paused node never responds.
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

// applyLocally calls do to inject or heal faults on this node. If it has already done so for the
// request's idempotency key, it returns the stored result instead.
func (q *faultRequest) applyLocally(do func() ([]api.Fault, error)) (faultList, error) {
	key := q.scopedKey()
	result, replayed, err := q.keys.actions.Do(q.ctx, key, q.digest, func() ([]byte, error) {
		faults, err := do()
		return faultList{Faults: faults}.encode(), err
	})
	if err != nil {
		return faultList{}, err
	}
	l := decodeFaults(result)
	l.executed = !replayed
	return *l, nil
}

// finish sends the reply to a request that injected or healed faults. If the request has an
// idempotency key, finish first stores the reply on this node and on the other reachable nodes.
func (q *faultRequest) finish(l faultList) {
	if q.key != "" && !l.executed {
		q.w.Header()["Idempotency-Replayed"] = headerTrue
	}
	if q.key != "" && !q.local {
		// Errors from storing the reply are ignored. A retry is still safe, because each node also
		// remembers the idempotency keys of the requests that it has executed.
		if first, err := q.keys.store(q.ctx, q.scopedKey(), faultRecord{q.digest, &l}); err == nil {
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

// showRecord sends this node's deduplication entry for the idempotency key in the path.
func (q *faultRequest) showRecord() {
	var ok bool
	if q.key, ok = q.Name(0); !ok {
		return
	}
	r := q.keys.find(q.scopedKey())
	if r.Request == "" {
		q.Fail(gateway.NewError(gateway.CodeNoSuchFault,
			"This node has no stored fault request with the Idempotency-Key "+words.Quote(q.key)+"."))
		return
	}
	q.sendJSON(r)
}

// storeRecord saves a reply that another node has sent to its client, under the idempotency key in
// the path. This node can then answer a retry of that request.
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
		q.Failf(gateway.CodeBadRequest, `The body must be a JSON object with the fields "request" and `+
			`"reply", as GET on this route returns it (at most %d bytes).`, maxFaultReplyBytes)
		return
	}
	if _, err := q.keys.store(q.ctx, q.scopedKey(), r); err != nil {
		q.failFault(err)
		return
	}
	q.showRecord()
}

// failFault sends the error response for a fault that could not be injected or healed.
func (q *faultRequest) failFault(err error) {
	var refused *gateway.Error
	var ofProcess *faults.ProcessError
	switch {
	case errors.Is(err, idempotency.ErrKeyReused):
		q.Fail(gateway.KeyReused(q.key))
	case errors.Is(err, idempotency.ErrTableFull):
		p := gateway.NewError(api.CodeTableFull, fmt.Sprintf("The deduplication table for fault "+
			"requests is full: it holds at most %d MiB, and keeps each reply for %.0f minutes.",
			idempotency.MaxBytes>>20, idempotency.Retention.Minutes()))
		p.Next = "Retry later, or send the request without an Idempotency-Key."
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
