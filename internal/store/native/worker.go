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
	o := Operations.Write(command)
	a, err := o.Decode(command)
	if err != nil {
		return nil
	}
	switch c := a.(type) {
	case *Reserve:
		c.Worker = ""
	case *ReserveMany:
		c.Each.Worker = ""
	case *Txn:
		dropWorkers(c.Then)
		dropWorkers(c.Else)
	}
	bare := o.Encode(make([]byte, 0, len(command)), a)
	if len(bare) == len(command) {
		return nil
	}
	return bare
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

func dropWorkers(steps []Step) {
	for i, step := range steps {
		o := Operations.Named(step.Do)
		if o == nil || o.Read || kindOf(step.Encoded) == KindTxn {
			continue
		}
		if bare := WithoutWorker(step.Encoded); bare != nil {
			steps[i].Encoded = bare
		}
	}
}

// WithoutWorker refers to Operations, so naming it there would be an initialization cycle.
func init() {
	for _, c := range []Command{Reserve{}, ReserveMany{}, Txn{}} {
		Operations.Of(c).WithoutGuard = WithoutWorker
	}
}
