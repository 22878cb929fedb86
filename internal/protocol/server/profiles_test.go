package server

import (
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/store"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// stuckMachine calls block in each Apply.
type stuckMachine struct {
	statemachine.Machine
	block func()
}

func (m stuckMachine) Apply(ctx *statemachine.Context, command []byte) statemachine.Outcome {
	m.block()
	return m.Machine.Apply(ctx, command)
}

func (stuckMachine) Traits() statemachine.Traits { return statemachine.Traits{} }

func TestProfilesOfStuckNode(t *testing.T) {
	for _, frame := range []string{"(*Node).Load", "stuckMachine.Apply"} {
		t.Run(frame, func(t *testing.T) {
			var writer sync.WaitGroup
			defer writer.Wait()
			released := make(chan struct{})
			defer close(released)
			loads := frame == "(*Node).Load"
			c := alone(t)
			c.HTTP = "127.0.0.1:0"
			c.Profiles = true
			c.Node.Machine = func() statemachine.Machine {
				if loads {
					<-released
				}
				return stuckMachine{store.New(), func() { <-released }}
			}
			url := "http://" + start(t, c).Address()
			if !loads {
				writer.Go(func() { post(t, url+"/v1/stacks/s/push", "x") })
			}
			get := func(name string) string {
				r, err := http.Get(url + "/debug/pprof/" + name)
				if err != nil {
					t.Fatal(err)
				}
				defer r.Body.Close()
				body, _ := io.ReadAll(r.Body)
				return string(body)
			}
			poll.Eventually(t, "the profile shows where the node is stuck", func() bool {
				return strings.Contains(get("goroutine?debug=1"), frame)
			})
			if got := get("none"); !strings.HasPrefix(got, "not_found") {
				t.Errorf("an unknown profile: %q", got)
			}
		})
	}
}
