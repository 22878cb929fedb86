package importer

import (
	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/execution"
)

// Kind is the first byte of the encoding of both operations, Write and Check.
const Kind execution.Kind = 120

// The operations of an import. In the replies of both, Reply.Values begins with an encoded Result.
// A Forecast (or an empty value in its place) and a Report may follow. Neither operation can be a
// step of a transaction.
var (
	Write = operation.Write(byte(Kind), write, Batch{}, operation.Description{
		Name: "import", Route: "POST /v1/import",
		Summary: "Apply one batch of an import, and record its progress",
		Doc200:  "The progress of the import, with the counts of all its batches.",
		Reply:   []string{"index"}, MinVersion: api.ImportsSince, Idempotent: true, Judged: true,
		FreesIf: hasNoParts,
	})
	Check = operation.Read(byte(Kind), check, Batch{}, operation.Description{
		Name: "checkImport", Route: "POST /v1/import/check",
		Summary:    "Report what one batch of an import would do",
		Doc200:     "The progress of the import, with the counts of this batch alone.",
		MinVersion: api.ImportsSince, Role: operation.Writer,
	})
	Operations = operation.NewSet(Write, Check)
)

// Mode selects how an import treats a name that already exists in the store.
type Mode uint8

// The modes of an import, which decide what happens to an existing object of the same name.
const (
	Refuse Mode = iota
	Replace
	SkipExisting
	Merge
)

// Action selects how a batch changes the import's stored progress.
type Action uint8

// The actions. A write ignores its parts unless its action is Advance.
const (
	Advance Action = iota
	// Finish marks the import as finished and deletes its stored progress, provided that at least
	// Batch.From parts are applied. In a Check, it instead requests the size estimates of the
	// Forecast.
	Finish
	// Restart deletes the stored progress, unless it has changed after the op Batch.Since. In the mode
	// Merge it also forgets a finished import, so that the input's jobs can be added again.
	Restart
)

// IDBytes is the length of a Batch.ID.
const IDBytes = 32

// Batch holds consecutive parts of an input. It is the argument of both Write and Check.
type Batch struct {
	ID     string // identifies the input
	Mode   Mode
	Action Action
	From   uint64 // how many parts of the input precede this batch
	// Since is an op (the number of an executed request) that the client has received as Result.Op
	// during its current run. If an import of the same input has finished after that op, the batch has
	// no effect.
	Since uint64
	Parts []byte // the encoded parts; see readPart
	// SkipsDuplicates lets a merge leave out the duplicate of a unique job. A client that does not
	// set it reports such a job as added, even after a later failure, and its user might delete the
	// only copy. So its batch is refused while nothing is imported, and adds the job after that.
	SkipsDuplicates bool
}

// skipsDuplicatesBit encodes Batch.SkipsDuplicates in the byte of the mode. Release 0.15 refuses
// that byte as an unknown mode, just as Validate does below Rules.MergeSkipsDuplicates.
const skipsDuplicatesBit = 0x80

// Record encodes or decodes the batch.
func (b *Batch) Record(r *codec.Record) {
	r.String(&b.ID)
	mode := byte(b.Mode)
	if b.SkipsDuplicates {
		mode |= skipsDuplicatesBit
	}
	r.Byte(&mode)
	b.Mode = Mode(mode &^ skipsDuplicatesBit)
	b.SkipsDuplicates = mode&skipsDuplicatesBit != 0
	r.Byte((*byte)(&b.Action))
	r.Uvarint(&b.From)
	r.Uvarint(&b.Since)
	r.Bytes(&b.Parts)
}

// Fields returns no inputs, because the import routes have their own HTTP handler.
func (*Batch) Fields() []operation.Field { return nil }

// Names returns the names of the batch's objects.
func (b *Batch) Names() (names []string) {
	for p := range b.parts {
		if n := len(names); n == 0 || names[n-1] != string(p.name) {
			names = append(names, string(p.name))
		}
	}
	return names
}

// Databases reports which databases the batch has parts for.
func (b *Batch) Databases() (used [operation.Databases]bool) {
	for p := range b.parts {
		used[p.database] = true
	}
	return used
}

func hasNoParts(command []byte) bool {
	var b Batch
	return codec.Decode(command[1:], &b) == nil && len(b.Parts) == 0
}

// Outcome is the result of importing one object.
type Outcome uint8

// The possible outcomes of importing one object.
const (
	Created Outcome = iota
	Replaced
	Merged
	Skipped // the existing object stays, as the mode asks
	// Conflicting means that the existing object stays because it has another type, or is a decision
	// with another value, or because the mode is Refuse.
	Conflicting
	outcomes
)

// Progress is the stored state of an unfinished import.
type Progress struct {
	Position uint64 // how many parts are applied
	Mode     Mode   // the mode of the last applied batch
	Counts   [outcomes]uint64

	// last and expires are the outcome and the deadline of the most recently imported object. They are
	// stored because the next part may continue that object.
	last    Outcome
	expires uint64
	// stackOp is keyspace.OwnJobs.StackOp for that object if it is a stack of a merge, and otherwise
	// 0. Only storedProgress encodes it.
	stackOp uint64
}

// Record encodes or decodes the progress.
func (p *Progress) Record(r *codec.Record) {
	r.Uvarint(&p.Position)
	r.Byte((*byte)(&p.Mode))
	for i := range p.Counts {
		r.Uvarint(&p.Counts[i])
	}
	r.Byte((*byte)(&p.last))
	r.Uvarint(&p.expires)
}

// Result is the reply to a batch.
type Result struct {
	Progress
	Finished bool // an import of the input has finished after Batch.Since
	Op       uint64
	// Conflict is the number of the batch's first Conflicting part, counted from 1, or 0 if there is
	// none. In the mode Refuse, that is the first part whose name exists, and a write stops there.
	Conflict      uint64
	MaxValueBytes uint64 // the cluster's limit on the size of a value
	// Changed identifies the batch's first parts whose outcome would be Replaced or Merged. It holds
	// their numbers within the batch, counted from 1, and is padded with zeros. Only Check sets it.
	Changed [10]uint64
	History jobHistory

	report Report // encoded separately, as the third of Reply.Values
}

// Record encodes or decodes the result, without its report.
func (t *Result) Record(r *codec.Record) {
	t.Progress.Record(r)
	r.Bool(&t.Finished)
	r.Uvarint(&t.Op)
	r.Uvarint(&t.Conflict)
	r.Uvarint(&t.MaxValueBytes)
	for i := range t.Changed {
		r.Uvarint(&t.Changed[i])
	}
	t.History.Record(r)
}

func (t *Result) reply(f *Forecast, withReport bool) execution.Reply {
	values := [][]byte{codec.Encode(nil, t)}
	if f != nil {
		values = append(values, codec.Encode(nil, f))
	} else if withReport {
		values = append(values, nil)
	}
	if withReport {
		values = append(values, codec.Encode(nil, &t.report))
	}
	return execution.Reply{Values: values}
}
