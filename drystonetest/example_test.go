package drystonetest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/drystone-store/drystone/drystonetest"
)

// ExampleCheck ends its process, so go test runs the check from here.
func TestExampleOfCheck(t *testing.T) { checkParking(t) }

func TestExampleOfCheckLoop(t *testing.T) { checkGuests(t) }

// A Machine is one copy of the state, with a clock that only the test moves.
func ExampleMachine() {
	m := drystonetest.NewMachine(parking)
	for _, parked := range []time.Duration{10 * time.Minute, time.Hour, 0} {
		paidUntil, err := pay.Call(context.Background(), m, 30)
		fmt.Println(paidUntil.Sub(m.Now()), err)
		m.Advance(parked)
	}

	// Output:
	// 30m0s <nil>
	// 50m0s <nil>
	// 30m0s <nil>
}
