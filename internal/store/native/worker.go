package native

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// CutWorker returns as much of a worker's label as a lease stores.
func CutWorker(label string) string {
	if len(label) <= keyspace.MaxWorkerBytes {
		return label
	}
	return string(CutPreview([]byte(label), keyspace.MaxWorkerBytes))
}

// WithoutWorker returns a command without the labels of workers, or nil if it has none. A retry may
// have another label: its worker has restarted, or the cluster version has risen meanwhile.
func WithoutWorker(command []byte) []byte {
	if !mayHaveWorker(command) { // every node calls this for nearly every write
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
		c.Each.Worker = ""
		c.Each.Record(&to)
	} else {
		c.Record(&from)
		c.Each.Worker = ""
		c.Record(&to)
	}
	if from.End() != nil || len(to.Encoded()) == len(command) {
		return nil
	}
	return to.Encoded()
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

// WithoutWorker refers to Operations, so naming it there would be an initialization cycle.
func init() {
	for _, c := range []Command{Reserve{}, ReserveMany{}, Txn{}} {
		Operations.Of(c).WithoutGuard = WithoutWorker
	}
}
