package statemachine_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// ancient is a journal that understands no command at all.
type ancient struct{ *journal }

func (a ancient) Traits() statemachine.Traits {
	t := a.journal.Traits()
	t.Understands = func([]byte) bool { return false }
	return t
}

// What is for the State is none of the machine's: a session's number may begin with the byte of a
// command that only a later machine knows, and no node may stop for that.
func TestTheMachineIsNotAskedAboutCommandsOfTheState(t *testing.T) {
	key := api.EncodeRequestID(nil, api.RequestID{Key: "k"})
	for _, q := range []api.Request{
		{Kind: api.OpenSession}, keepSession(999), closeSession(999),
		{Kind: api.FenceRequest, Command: key}, {Kind: api.FreeRequest, Command: key},
		setting(api.SettingsChange{Settings: roomy}),
	} {
		j := &journal{}
		r := &replica{
			t,
			j,
			statemachine.New(ancient{j}, statemachine.Options{Node: thisNode, Boot: thisBoot}),
		}
		r.do(0, q)
	}
}

// A leader asks before it takes a batch what its State would stop at.
func TestWhatAStateUnderstands(t *testing.T) {
	known := setting(api.SettingsChange{Settings: roomy})
	later := known
	later.Command = append([]byte{99}, known.Command[1:]...)
	for _, of := range []struct {
		m    statemachine.Machine
		q    api.Request
		want bool
	}{
		{&journal{}, command("x"), true}, {&journal{}, command("later"), false},
		{ancient{&journal{}}, known, true}, {&journal{}, later, false},
	} {
		b := api.Batch{Requests: []api.Request{{Kind: api.OpenSession}, of.q}}
		if got := statemachine.Understands(new(of.m.Traits()), &b); got != of.want {
			t.Errorf("%q of kind %d: %v", of.q.Command, of.q.Kind, got)
		}
	}
}
