package model

import (
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

// cutWorker truncates a worker's label to the length that a lease stores. It agrees with the store
// only for ASCII.
func cutWorker(label string) string { return label[:min(len(label), 128)] }

// dropWorker removes the part of a reserve that a lease does not store at the quota.
func dropWorker(c *native.Reserve) { c.Worker = "" }

// dropGuard removes the parts of a reserve that may differ in its retry.
func dropGuard(c *native.Reserve) {
	c.Worker = ""
	c.DefaultLimit = false
}

// editReserves returns an encoded operation in which edit has changed each reserve.
func editReserves(o *execution.Operation, encoded []byte, edit func(*native.Reserve)) []byte {
	a, err := o.Decode(encoded)
	if err != nil {
		return encoded
	}
	switch c := a.(type) {
	case *native.Reserve:
		edit(c)
	case *native.ReserveMany:
		edit(&c.Each)
	case *native.Txn:
		for _, steps := range [][]native.Step{c.Then, c.Else} {
			for i, step := range steps {
				steps[i].Encoded = editReserves(native.Operations.Named(step.Do), step.Encoded, edit)
			}
		}
	default:
		return encoded
	}
	return o.Encode(nil, a)
}
