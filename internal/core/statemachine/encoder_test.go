package statemachine

import (
	"errors"
	"io"
	"testing"
)

func TestEncodeReportsTheWritersError(t *testing.T) {
	_, broken := io.Pipe()
	broken.Close()
	for name, after := range map[string]func() error{
		"ignores it":  func() error { return nil },
		"replaces it": func() error { return errors.New("another error") },
		"panics":      func() error { panic("another error") },
	} {
		_, err := Encode(broken, func(w io.Writer) error {
			_, _ = w.Write([]byte("state"))
			return after()
		})
		if err != io.ErrClosedPipe {
			t.Errorf("with an encoder that %s, the error is %#v", name, err)
		}
	}
}
