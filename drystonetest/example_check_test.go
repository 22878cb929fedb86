package drystonetest_test

import (
	"errors"
	"regexp"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/drystonetest"
)

// Meter is a parking meter, whose paid time runs out.
type Meter struct{ PaidUntil time.Time }

// Pay buys minutes. It takes the time from the context, and so gives every node the same state.
func (m *Meter) Pay(ctx *drystone.Context, minutes uint8) (time.Time, error) {
	if m.PaidUntil.Before(ctx.Now) {
		m.PaidUntil = ctx.Now
	}
	m.PaidUntil = m.PaidUntil.Add(time.Duration(minutes) * time.Minute)
	return m.PaidUntil, nil
}

var (
	parking = drystone.New[Meter]("parking")
	pay     = drystone.Write(parking, "pay", (*Meter).Pay)
)

// checkParking would fail, and name the field PaidUntil, if Pay called time.Now.
func checkParking(t *testing.T) {
	drystonetest.Check(t, parking, func(m *Meter) error {
		if !m.PaidUntil.IsZero() && m.PaidUntil.Year() < drystonetest.Began().Year()-1 {
			return errors.New("the paid time has ended long before the first payment")
		}
		return nil
	})
}

// Check belongs in a test. In your own package, name the function checkParking TestParking, and
// go test runs it. Here it runs as a program.
func ExampleCheck() {
	tests := []testing.InternalTest{{Name: "TestParking", F: checkParking}}
	testing.Main(regexp.MatchString, tests, nil, nil)
}
