package native

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// CutWorker shortens a worker's label to the length that a lease stores.
func CutWorker(label string) string {
	if len(label) <= keyspace.MaxWorkerBytes {
		return label
	}
	return string(CutPreview([]byte(label), keyspace.MaxWorkerBytes))
}

// WithoutWorker returns the encoded command without the Worker and DefaultLimit of its reserves, or
// nil if it has neither. Deduplication compares commands in this form, because a retry may differ
// in them: the worker may have restarted, or the cluster version may have risen meanwhile.
func WithoutWorker(command []byte) []byte {
	if !mayHaveWorker(command) { // a fast path, because every node gets here for nearly every write
		return nil
	}
	if kindOf(command) == KindTxn {
		return txnWithoutWorkers(command)
	}
	from := codec.RecordFrom(command[1:])
	to := codec.RecordTo(append(make([]byte, 0, len(command)), command[0]))
	var c ReserveMany
	if kindOf(command) == KindReserve {
		c.Each.Record(&from)
		c.Each.dropWorker()
		c.Each.Record(&to)
	} else {
		c.Record(&from)
		c.Each.dropWorker()
		c.Record(&to)
	}
	if from.End() != nil || len(to.Encoded()) == len(command) {
		return nil
	}
	return to.Encoded()
}

func (c *Reserve) dropWorker() {
	c.Worker = ""
	c.DefaultLimit = false
}

func txnWithoutWorkers(command []byte) []byte {
	var c Txn
	if codec.Decode(command[1:], &c) != nil || dropWorkers(c.Then)+dropWorkers(c.Else) == 0 {
		return nil
	}
	return EncodeCommand(nil, c)
}

func mayHaveWorker(command []byte) bool {
	kind := kindOf(command)
	return (kind == KindReserve || kind == KindReserveMany || kind == KindTxn) &&
		bytes.Contains(command, []byte(codec.ExtensionMark))
}

func kindOf(command []byte) execution.Kind {
	if len(command) == 0 {
		return 0
	}
	return execution.Kind(command[0])
}

func dropWorkers(steps []Step) (dropped int) {
	for i, step := range steps {
		o := Operations.Named(step.Do)
		if o == nil || o.Read || kindOf(step.Encoded) == KindTxn {
			continue
		}
		if bare := WithoutWorker(step.Encoded); bare != nil {
			steps[i].Encoded = bare
			dropped++
		}
	}
	return dropped
}

// init sets WithoutGuard for the commands that can carry a worker label. Setting it in their
// declarations would be an initialization cycle, because WithoutWorker refers to Operations.
func init() {
	for _, c := range []Command{Reserve{}, ReserveMany{}, Txn{}} {
		Operations.Of(c).WithoutGuard = WithoutWorker
	}
}
