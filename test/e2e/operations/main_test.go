// Package operations tests an operator's tasks: membership changes, backup and restore, export and
// import, repair, TLS and tokens.
//
// Flags make the tests longer. In this directory, with TEST_SLOW=1 in the environment:
//
//	go test . -run GrowReplaceShrink -members.rounds 10 -v
//	go test . -run TestRepairFlippedBits -repair.places 20 -timeout 1h -v
package operations

import (
	"testing"

	"github.com/drystone-store/drystone/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
