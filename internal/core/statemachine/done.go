package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// BatchDone says what became of one batch of this node's own boot.
type BatchDone struct {
	Number  uint64
	Status  BatchStatus
	Results []api.Result // with BatchApplied, one a request; otherwise nil
}

// BatchStatus is how a batch met its node session.
type BatchStatus uint8

const (
	// BatchApplied: it came in order, and its results are final.
	BatchApplied BatchStatus = iota + 1
	// BatchRepeated: it was applied before; nothing was done.
	BatchRepeated
	// BatchGap: one before it is missing; nothing was done, send again from the missing one.
	BatchGap
	// BatchForgotten: the session is gone (a newer boot, then the retention passed); nothing was
	// done, and nothing of this boot will ever be.
	BatchForgotten
)

// EntryDone is what came of applying one entry.
type EntryDone struct {
	Index, Term uint64
	LogTime     uint64      // ms, after the entry
	Version     uint64      // of the cluster, after the entry; see Point
	Calendar    uint64      // likewise
	Due         uint64      // likewise
	Lineage     uint64      // see Point
	Dated       bool        // see Expiry.UsesWallClock
	Batches     []BatchDone // of this node's own boot only
	Config      []byte      // the encoded membership, if the entry changed it
	// Skipped lists the requests that were not executed: duplicates, and those that were refused.
	// They are numbered from 0 through all batches of the entry.
	Skipped []uint32

	// For requests that wait at a node (MustWait), from the first WaitQuery on. Nothing replicated
	// depends on it.
	Offers  []Offer         // what the machine offers now (Outcome.Offers)
	Settled []api.RequestID // whose answer is known now, by key or number

	Steps int64  // that its scripts took
	Hash  uint64 // State.ComparedHash after the entry
}
