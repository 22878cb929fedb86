package client

import (
	"bytes"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
)

// checkStrings returns an error if its argument in has a string that is not valid UTF-8. Package
// json replaces invalid bytes by U+FFFD, so different strings would become equal. text is the
// argument's JSON encoding.
func checkStrings(text []byte, in any) error {
	if !bytes.Contains(text, []byte("\ufffd")) {
		return nil
	}
	return jsonvalue.CheckValue(in)
}
