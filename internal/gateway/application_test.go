package gateway_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/store"
)

func TestApplicationFindsAnOperationByName(t *testing.T) {
	get, set := &operation.Description{Name: "get"}, &operation.Description{Name: "set"}
	app := gateway.Application{Operations: []*operation.Description{get, set}}
	found := []*operation.Description{app.Operation("set"), app.Operation("other")}
	expect(t, "operations", found, set, nil)
}

// A watcher that missed a new state machine would wait forever.
func TestApplicationMachineReachesEachObserver(t *testing.T) {
	g, machine := gateway.New(nil, gateway.Config{}), store.New()
	var same []bool
	for range 2 {
		g.OnNewMachine(func(m statemachine.Machine) { same = append(same, m == machine) })
	}
	g.MachineCreated(machine)
	expect(t, "observers that got the machine", same, true, true)
}
