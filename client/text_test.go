package client

import (
	"encoding/json"
	"testing"
)

// Releases of Go differ in whether they escape the U+FFFD that replaces an invalid byte.
func TestCheckStringsFindsInvalidUTF8(t *testing.T) {
	for in, valid := range map[string]bool{"é": true, "\ufffd": true, `\ufffd`: true, "\xc3": false} {
		text, _ := json.Marshal(in)
		if err := checkStrings(text, in); (err == nil) != valid {
			t.Errorf("%q: got the error %v", in, err)
		}
	}
}
