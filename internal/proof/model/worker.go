package model

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// cutWorker truncates a worker's label to the length that a lease stores. It agrees with the store
// only for ASCII.
func cutWorker(label string) string { return label[:min(len(label), 128)] }

// withoutWorkers returns an encoded operation without the worker labels of its reserves.
func withoutWorkers(o *execution.Operation, encoded []byte) []byte {
	a, err := o.Decode(encoded)
	if err != nil {
		return encoded
	}
	switch c := a.(type) {
	case *native.Reserve:
		c.Worker = ""
	case *native.ReserveMany:
		c.Each.Worker = ""
	case *native.Txn:
		for _, steps := range [][]native.Step{c.Then, c.Else} {
			for i, step := range steps {
				steps[i].Encoded = withoutWorkers(native.Operations.Named(step.Do), step.Encoded)
			}
		}
	default:
		return encoded
	}
	return o.Encode(nil, a)
}
