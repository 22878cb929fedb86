package application

import (
	"errors"
	"io"
	"net/url"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/service/exact"
)

// fragile reads "gone" back as zero, and panics at "panic".
type fragile struct{ Text string }

func (f fragile) AppendBinary(b []byte) ([]byte, error) { return append(b, f.Text...), nil }

func (f *fragile) UnmarshalBinary(b []byte) error {
	if string(b) == "panic" {
		panic("on purpose")
	}
	f.Text = strings.TrimPrefix(string(b), "gone")
	return nil
}

type hook struct {
	To   url.URL
	One  fragile
	Pair [2]fragile
}

type hooks struct {
	ByName exact.Map[string, hook]
	Calls  int
}

func newHooks() *App {
	app := New[hooks]("hooks")
	write(app, "add", func(s *hooks, _ Context, h hook) (int, error) {
		s.ByName.Set("only", h)
		return s.ByName.Len(), nil
	})
	return app
}

func TestOwnEncodingInInput(t *testing.T) {
	app := newHooks()
	for input, want := range map[string]string{
		`{"To":{"Scheme":"https","Host":"example.com"}}`:      "",
		`{"To":{"Scheme":"https","Host":"example.com/hook"}}`: "add: in the field To, url.URL.Unmarshal",
		`{"One":{"Text":"panic"}}`:                            "UnmarshalBinary panicked: on purpose",
		`{"One":{"Text":"gone"}}`:                             "add: the encoding is malformed",
	} {
		_, err := app.parseInput(app.Operation("add"), []byte(input))
		var refused *inputError
		isRefused := errors.As(err, &refused) && refused.Refusal().Code == "bad_command"
		if (err == nil) != (want == "") ||
			err != nil && (!isRefused || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: got %v, want %q", input, err, want)
		}
	}
}

// Earlier releases let such commands into the log, and refused them there. That log still opens.
func TestOwnEncodingStaysMalformed(t *testing.T) {
	app := newHooks()
	for _, h := range []hook{{One: fragile{"gone"}}, {Pair: [2]fragile{{"gone"}}}} {
		m, command := app.NewMachine(), app.Operation("add").Encode(&h)
		if !m.Understands(command) {
			t.Fatalf("the node stops at %+v: %v", h, m.Lacks(command))
		}
		const want = "\x01" + `{"Status":400,"Code":"bad_command","Title":"The operation cannot be ` +
			`read","Detail":"add: the encoding is malformed"}`
		if reply := m.Apply(&statemachine.Context{Op: 1}, command).Reply; string(reply) != want {
			t.Errorf("%+v gets %q", h, reply)
		}
	}
}

func TestOwnEncodingInSnapshot(t *testing.T) {
	for want, h := range map[string]hook{
		"in the field ByName.To, a value could not be restored": {To: url.URL{Host: "a/b"}},
		"fragile.UnmarshalBinary panicked":                      {One: fragile{"panic"}},
	} {
		m := newHooks().NewMachine()
		m.state.(*hooks).ByName.Set("first", h)
		m.state.(*hooks).ByName.Set("second", hook{One: fragile{"sound"}})
		_, err := m.Snapshot().WriteTo(io.Discard)
		var failed *statemachine.EncoderError
		if !errors.As(err, &failed) || !strings.Contains(failed.Cause, want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if _, err := m.Measure()(nil); err != nil {
			t.Errorf("the quota cannot measure the state: %v", err)
		}
	}
}
