package exact

import (
	"fmt"
	"slices"
	"strings"
)

// maxFaultDepth is how many of the innermost fields an error names. A linked list may be millions
// of fields deep.
const maxFaultDepth = 8

// fault records in which field an encoding or a decoding has failed. The path is collected only
// after a failure, as the recursion unwinds, so a traversal that succeeds keeps no path.
type fault struct {
	cause  error    // nil unless one value was rejected
	fields []string // the fields that contain the value, from the innermost outwards
}

// leave is called when the traversal returns from a field. It adds the field to the path if the
// failure has occurred in that field.
func (f *fault) leave(in *field) {
	if f.cause != nil && !in.isHidden && len(f.fields) < maxFaultDepth {
		f.fields = append(f.fields, in.name)
	}
}

// explain returns the error of a traversal, with the path of the rejected value if there is one.
func (f *fault) explain(err error) error {
	if len(f.fields) == 0 {
		return err
	}
	path := slices.Clone(f.fields)
	slices.Reverse(path)
	return fmt.Errorf("in the field %s, %w", strings.Join(path, "."), err)
}
