// Package languages tests programs in other languages against real nodes: the package in
// clients/python, the workers in examples/python, the fetcher in examples/sidekiq, and clients that
// are generated from /openapi.json. TestFaults holds them and Go's worker to the same promises. The
// generated clients and the long runs are nightly:
//
//	TEST_SLOW=1 TEST_NIGHTLY=1 go test ./test/languages -v -timeout 1h
package languages

import (
	"os"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	slow.Overlap()
	os.Exit(proc.Main(slow.Package(m)))
}

func TestSample(t *testing.T) { slow.Sample(t) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
