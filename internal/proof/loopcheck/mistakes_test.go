package loopcheck

import (
	"errors"
	"io"
	"testing"

	"github.com/drystone-store/drystone"
)

// looping returns a program in memory whose loop has a body.
func looping(body func(*drystone.Entry)) func(*Process) {
	return func(p *Process) {
		for e := range p.OpenLog().Committed() {
			body(e)
		}
	}
}

// The mistakes of which a node would warn fail the check, also where no reply differs.
func TestMistakesOfLoops(t *testing.T) {
	unread := inMemory{silent: true, restore: func(*state, io.Reader) error { return nil }}
	expectFaults(t, map[string]fault{
		"Save taken for a command": {
			looping(func(e *drystone.Entry) { e.Reply([]byte("ok")) }), []string{"Save for a command"},
		},
		"Fail at Save": {looping(func(e *drystone.Entry) {
			if e.Save != nil {
				e.Fail(errors.New("cannot encode it"))
			}
		}), []string{"in writing the snapshot", "cannot encode it"}},
		"unread Restore": {unread.run, []string{"at the Restore", "it read 0 of"}},
		"Fail": {
			looping(func(e *drystone.Entry) { e.Fail(errors.New("no database")) }),
			[]string{"at commands[0]", "no database"},
		},
		"late Reply": {func(p *Process) {
			previous := &drystone.Entry{}
			looping(func(e *drystone.Entry) {
				previous.Reply(nil)
				previous = e
			})(p)
		}, []string{"Entry.Reply after the loop's body had ended"}},
	})
}
