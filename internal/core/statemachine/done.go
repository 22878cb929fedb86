package statemachine

import "github.com/drystone-store/drystone/internal/core/api"

// EntryDone is the result of applying one entry.
type EntryDone struct {
	// These fields are copies of the state's Point after the entry.
	Index, Term uint64
	LogTime     uint64
	Version     uint64
	Calendar    uint64
	Due         uint64
	Lineage     uint64

	UsesWallClock bool        // a copy of the machine's Expiry.UsesWallClock
	Batches       []BatchDone // only the batches that this node has sent since it started
	Config        []byte      // the encoded membership, if the entry changed it
	// Skipped lists the requests that were not executed, because they were duplicates or were refused.
	// Requests are numbered from 0 through all batches of the entry.
	Skipped []uint32

	// Offers and Resolved wake the requests that are blocked at this node. They are empty until the
	// first api.WaitQuery.
	Offers   []Offer         // the offers from the machine's outcomes
	Resolved []api.RequestID // the requests that the entry has executed or fenced

	Steps int64  // the sum of Outcome.Steps over the entry's commands
	Hash  uint64 // State.ComparedHash after the entry
}

// BatchDone is the result of one batch that this node has sent.
type BatchDone struct {
	Number  uint64
	Status  BatchStatus
	Results []api.Result // one for each request if Status is BatchApplied, and otherwise nil
}

// BatchStatus reports whether a batch was applied, or why it was skipped.
type BatchStatus uint8

const (
	// BatchApplied means that the batch came in order, and that its results are final.
	BatchApplied BatchStatus = iota + 1
	// BatchRepeated means that the batch is a duplicate of a batch that was applied before.
	BatchRepeated
	// BatchGap means that an earlier batch is missing. The node must resend from the missing batch on.
	BatchGap
	// BatchForgotten means that the node has restarted, and its old node session has expired. No batch
	// of that session is applied any more.
	BatchForgotten
)
