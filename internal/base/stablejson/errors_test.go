package stablejson

import (
	"errors"
	"fmt"
	"testing"
)

// tracedError prints more through package fmt than its Error method returns.
type tracedError struct{}

func (tracedError) Error() string              { return "no encoding" }
func (tracedError) Format(f fmt.State, _ rune) { fmt.Fprint(f, "no encoding, at main.go:1") }

type unencodable struct{}

func (unencodable) MarshalJSON() ([]byte, error) { return nil, tracedError{} }

func TestMethodErrorHasTheTextOfItsCause(t *testing.T) {
	const want = "json: error calling MarshalJSON for type stablejson.unencodable: no encoding"
	_, err := Current.Marshal(unencodable{})
	if !errors.Is(err, tracedError{}) || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
}
