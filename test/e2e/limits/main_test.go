// Package limits tests nodes at the limits of their memory, quota and throughput. A test that fills
// gigabytes or all cores belongs here, and does not call t.Parallel, so that only one such
// test runs at a time.
//
// Flags make the tests longer. In this directory, with TEST_SLOW=1 and TEST_NIGHTLY=1:
//
//	go test . -run TestClientStall -client.stall 1m -v
//	go test . -run TestClientSpeed -client.for 30m -timeout 1h -v
package limits

import (
	"testing"

	"github.com/drystone-store/drystone/test/e2e"
)

func TestMain(m *testing.M) { e2e.Main(m) }
