package application

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/base/stablejson"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// The result of a write is hashed and stored, so its JSON belongs to the cluster version. Before
// api.JSONMethodsSince it is in the dialect stablejson.Go126, which ignores some methods of a type,
// and a caller that decodes it with their counterparts would get a wrong value.
//
// While the cluster has such a version, a node protects its callers in two ways. If the result's
// type shows that a method would be ignored, it refuses the write before the log. If only the value
// shows it, as within an interface, the node stores the old JSON, and sends the current JSON.

// encodeResult returns the JSON of an operation's result, as the reply holds it.
func (m *Machine) encodeResult(ctx *statemachine.Context, o *Operation, out any) ([]byte, error) {
	rules := ctx.Rules()
	if o.Read || rules.JSONMethods {
		return encodeCurrent(out)
	}
	result, err := jsonvalue.Write(stablejson.Go126, out)
	if err == nil && rules.ExactEncoding {
		err = jsonvalue.CheckStrings(stablejson.Go126, result, out)
	}
	if err == nil && o.dependsOnDialect {
		if c := newCorrection(ctx.Op, out); !bytes.Equal(c.result, result) {
			m.instance.corrections.add(c)
		}
	}
	return result, err
}

func encodeCurrent(out any) ([]byte, error) {
	result, err := jsonvalue.Write(stablejson.Current, out)
	if err != nil {
		return nil, err
	}
	return result, jsonvalue.CheckStrings(stablejson.Current, result, out)
}

// refuseOldEncoding returns the reply to a kindSupport query if the cluster version would ignore a
// method of the command's result type. Otherwise it returns nil.
func (m *Machine) refuseOldEncoding(ctx *statemachine.Context, command []byte) []byte {
	o := m.app.Operation(OperationName(command))
	if o == nil || ctx.Rules().JSONMethods {
		return nil
	}
	owner, method := jsonvalue.FindGo127Method(o.Out)
	if owner == nil {
		return nil
	}
	return fmt.Appendf([]byte{oldEncoding}, "The result of %s needs the method %s of the type %s. "+
		"Writes call it from cluster version %d on, and the cluster has version %d.",
		o.Name, method, owner, api.JSONMethodsSince, ctx.Version)
}

// correction is the current JSON of a result that is stored in an older dialect.
type correction struct {
	op     uint64
	result []byte
	err    error // why the result has no current JSON
}

// newCorrection encodes a result in the current dialect. A panic must not affect the write.
func newCorrection(op uint64, out any) (c correction) {
	defer func() {
		if value := recover(); value != nil {
			c = correction{op: op, err: fmt.Errorf("an encoding method panicked: %v", value)}
		}
	}()
	result, err := encodeCurrent(out)
	if err != nil {
		return correction{op: op, err: err}
	}
	return correction{op: op, result: result}
}

// size estimates the memory that c holds.
func (c correction) size() int { return 128 + cap(c.result) }

// maxCorrectionBytes limits the memory of a node's corrections.
const maxCorrectionBytes = 32 << 20

var errCorrectionDropped = errors.New("it is stored in the JSON of an earlier cluster version, " +
	"which may misrepresent it")

// resultCorrections holds the latest corrections of a node. They are not replicated, and applying
// never reads them. It is safe for concurrent use.
type resultCorrections struct {
	mu    sync.RWMutex
	byOp  []correction // in ascending order
	bytes int

	firstDropped, lastDropped uint64 // the ops of the dropped corrections are in this range
}

// add stores a correction, and drops the oldest ones beyond maxCorrectionBytes.
func (all *resultCorrections) add(c correction) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if n := len(all.byOp); n > 0 && c.op <= all.byOp[n-1].op {
		return // a rollback is replaying the write
	}
	all.byOp = append(all.byOp, c)
	all.bytes += c.size()
	for all.bytes > maxCorrectionBytes && len(all.byOp) > 1 {
		oldest := all.byOp[0]
		all.firstDropped = cmp.Or(all.firstDropped, oldest.op)
		all.lastDropped = oldest.op
		all.bytes -= oldest.size()
		all.byOp[0] = correction{}
		all.byOp = all.byOp[1:]
	}
}

// find implements operation.Description.CorrectResult.
func (all *resultCorrections) find(op uint64) ([]byte, error) {
	all.mu.RLock()
	defer all.mu.RUnlock()
	if all.firstDropped > 0 && all.firstDropped <= op && op <= all.lastDropped {
		return nil, errCorrectionDropped
	}
	i, found := slices.BinarySearchFunc(all.byOp, op, func(c correction, op uint64) int {
		return cmp.Compare(c.op, op)
	})
	if !found {
		return nil, nil
	}
	return all.byOp[i].result, all.byOp[i].err
}
