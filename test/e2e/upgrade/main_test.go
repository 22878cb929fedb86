// Package upgrade tests compatibility with the data of every release, and with the commands,
// packages and nodes of the last one: rolling upgrades, rollbacks, and the leader changes that a
// rolling restart causes.
//
// Flags make the tests longer. In this directory, with TEST_SLOW=1 and TEST_NIGHTLY=1:
//
//	go test . -run 'TestHandOver|TestFailover' -failovers 20 -v
package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
