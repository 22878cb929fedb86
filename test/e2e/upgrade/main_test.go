// Package upgrade tests compatibility with earlier releases: their data, commands and packages,
// rolling upgrades and rollbacks, and the leader changes that a rolling restart causes.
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
