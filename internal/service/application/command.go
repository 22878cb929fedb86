package application

import (
	"errors"
	"fmt"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// The first byte of a command or query is its kind. The values are stored in the log.
const (
	kindOperation  = 1 + iota // followed by the operation's name and its encoded input
	kindAnnounce              // announces a release; as a query, asks if it is already announced
	kindSupport               // query: can all members execute the command that follows?
	kindPanic                 // a panicReport; as a query, asks if it is already in the log
	kindHash                  // followed by a hashReport
	kindComparison            // query: returns the comparisonStatus
	kindNewer                 // query: which members have this operation and input field?
	kindStart                 // see releases.start; as a query, asks if the command is redundant
	kindHold                  // followed by a bool, the new value of hold-upgrades
	kindAccept                // see Machine.acceptReplay
)

// kindOf returns the kind of a command or query, or 0 if it is empty.
func kindOf(encoded []byte) byte {
	if len(encoded) == 0 {
		return 0
	}
	return encoded[0]
}

// isControl reports whether a command coordinates the nodes, rather than calling an operation.
func isControl(command []byte) bool {
	switch kindOf(command) {
	case kindAnnounce, kindPanic, kindHash, kindStart, kindHold, kindAccept:
		return true
	}
	return false
}

// Encode returns the command or query that calls the operation. in is a pointer to its input.
func (o *Operation) Encode(in any) []byte {
	return o.input.Append(codec.AppendString([]byte{kindOperation}, o.Name), in)
}

// OperationName returns the name of the operation that a command calls, or "" for a control
// command that the nodes send by themselves.
func OperationName(command []byte) string {
	d := codec.NewDecoder(command)
	switch d.Byte() {
	case kindOperation:
		return d.String()
	case kindHold:
		return HoldUpgrades.Name
	case kindAccept:
		return AcceptReplayName
	}
	return ""
}

// decode returns the operation that a command or query calls, and a pointer to its input.
func (a *App) decode(encoded []byte) (o *Operation, in any, err error) {
	d := codec.NewDecoder(encoded)
	if d.Byte() != kindOperation {
		return nil, nil, codec.ErrMalformed
	}
	name := d.Bytes()
	input := d.Take(uint64(d.Len()))
	if d.Err() != nil {
		return nil, nil, d.Err()
	}
	if o = a.Operation(string(name)); o == nil {
		return nil, nil, fmt.Errorf("this program has no operation %s", name)
	}
	in = o.input.New()
	decode := o.input.Decode
	if a.RoundsFloats {
		decode = o.input.DecodeRounding
	}
	if err := decode(input, in); err != nil {
		return o, in, fmt.Errorf("%s: %w", name, err)
	}
	return o, in, nil
}

// Understands reports whether this release has the command's operation, and can decode its input
// without changing a value. If not, the node stops, because its state would diverge from the other
// nodes'. A malformed command counts as understood, because every release refuses it, including the
// release that wrote it.
func (m *Machine) Understands(command []byte) bool {
	if isControl(command) {
		return true
	}
	_, _, err := m.app.decode(command)
	return err == nil || errors.Is(err, codec.ErrMalformed)
}

// Frees reports whether a command is accepted while disk space or memory is short: it is a control
// command, or its operation is marked as adding no data.
func (m *Machine) Frees(command []byte) bool {
	o := m.app.Operation(OperationName(command))
	return isControl(command) || o != nil && o.Frees
}

// Lacks returns an error that names the operation and the field of a command for which Understands
// returned false.
func (m *Machine) Lacks(command []byte) error {
	o, _, err := m.app.decode(command)
	if err == nil || o == nil {
		return err
	}
	return fmt.Errorf("%w. %s", err, changedTypeAdvice)
}

// refuseUndecodable returns the refusal of a command or query for which App.decode has failed.
func refuseUndecodable(err error) *operation.Refusal {
	return &operation.Refusal{
		Status: 400, Code: "bad_command", Title: "The operation cannot be read", Detail: err.Error(),
	}
}
