package node

import (
	"sync"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/replica"
)

// Attempt is one trip of a write or a read through the node. The caller fills in the request, and
// Node.Submit stores the result. After a refusal, the caller may change the attempt and submit it
// again.
type Attempt struct {
	// Submit sets these fields, to match the result to the caller and wake it.
	ticket       replica.Ticket
	deadline     uint64   // in ms on the node's clock
	done         bell     // wakes Submit when the attempt has its result
	doneOwner    *Node    // the node that created the channel done
	nextFinished *Attempt // the next attempt in the list pending.finished

	TimeoutMs uint64    // counted from Submit; a blocking attempt uses Wait.TimeoutMs instead
	Wait      *api.Wait // nil if the attempt does not block
	// AwaitsResult lets the attempt wait for its result beyond its timeout, until the context of
	// Submit ends. That context must have a deadline. The timeout still limits how long the attempt
	// blocks, and how late a write may enter the log.
	AwaitsResult bool
	// Read is nil if the attempt is a write. The fields after Read are used only by a write.
	Read *ReadPart

	// PutsBack marks a write that returns an undelivered item to the store. The item alone may be as
	// large as api.MaxRequestBytes, so the write may exceed that limit by api.PutBackSlack.
	PutsBack bool
	// LateResult, if not nil, receives the result of a write that Submit has returned with an unknown
	// outcome. It runs in the node's event loop when the write is applied, and must not block.
	LateResult func(api.Result)
	// Feeds returns the wait queues to which the write will probably add items; see host.Write. It
	// runs in the node's event loop, and may be nil.
	Feeds func(command []byte) []string

	Request api.Request
	Result  api.Result
	ID      WriteID // zero if the write was refused before the node assigned an ID
}

// ReadPart holds the fields of an Attempt that only a read needs.
type ReadPart struct {
	Query   []byte
	Options api.ReadOptions
	Result  api.ReadResult
}

// WriteID is the request ID that a node assigns to a write. Boot counts the starts of the node, and
// Serial counts the writes since that start.
type WriteID struct{ Node, Boot, Serial uint64 }

// String returns the ID as clients see it, or "" for the zero ID.
func (id WriteID) String() string {
	if id == (WriteID{}) {
		return ""
	}
	return api.RequestID{Node: id.Node, Boot: id.Boot, Serial: id.Serial}.String()
}

var (
	writePool = sync.Pool{New: func() any { return new(Attempt) }}
	readPool  = sync.Pool{New: func() any { return &Attempt{Read: new(ReadPart)} }}
)

// NewWrite returns an attempt at a write. The caller should Release it after use.
func NewWrite(r api.Request, timeoutMs uint64) *Attempt {
	a := writePool.Get().(*Attempt)
	a.Request = r
	a.TimeoutMs = timeoutMs
	return a
}

// NewRead returns an attempt at a read. The caller should Release it after use.
func NewRead(query []byte, o api.ReadOptions, timeoutMs uint64) *Attempt {
	a := readPool.Get().(*Attempt)
	a.Read.Query = query
	a.Read.Options = o
	a.TimeoutMs = timeoutMs
	return a
}

// Release makes the attempt's memory available for reuse. The bytes of its reply stay valid.
func (a *Attempt) Release() {
	// A finished Submit clears the ticket. If the ticket is still set, Submit has panicked, and the
	// node may still store a result in the attempt, so its memory must not be reused.
	if a.ticket != 0 {
		return
	}
	*a = Attempt{done: a.done, doneOwner: a.doneOwner, Read: a.Read}
	if a.Read == nil {
		writePool.Put(a)
		return
	}
	*a.Read = ReadPart{}
	readPool.Put(a)
}

// Refuse sets the attempt's result to a failure with code. A write gets the outcome NotApplied.
func (a *Attempt) Refuse(code api.Code) {
	if a.Read != nil {
		a.Read.Result = api.ReadResult{Code: code}
		return
	}
	a.Result = api.Result{Outcome: api.NotApplied, Code: code}
	a.ID = WriteID{}
}

// Code returns the error code in the attempt's result, or "" if the attempt has not failed.
func (a *Attempt) Code() api.Code {
	if a.Read != nil {
		return a.Read.Result.Code
	}
	return a.Result.Code
}

// isTooLarge reports whether a write exceeds the size limit of a message between nodes.
func (a *Attempt) isTooLarge() bool {
	maxBytes := api.MaxRequestBytes
	if a.PutsBack {
		maxBytes += api.PutBackSlack
	}
	r := &a.Request
	return len(r.Command)+len(r.Identity.Scope)+len(r.Identity.Key) > maxBytes
}

// isUrgent reports whether the attempt must reach the event loop at once. Other attempts may wait
// in the inbox for up to maxDelayMs, to form a larger batch. Only non-blocking writes and
// non-blocking linearizable reads may wait, and only if their timeout is longer than that delay.
func (a *Attempt) isUrgent(maxDelayMs uint64) bool {
	return a.Wait != nil || a.TimeoutMs <= maxDelayMs ||
		a.Read != nil && a.Read.Options.Consistency != api.Linearizable
}
