// Package languages tests programs in other languages against real nodes: the packages in
// clients/python and clients/node, the worker in examples/python, the fetcher in clients/sidekiq,
// and clients that are generated from /openapi.json. TestFaults holds Python's workers and Go's to
// the same promises. The tests of pipelines, groups and locks run all languages side by side. The
// generated clients and the long runs are nightly:
//
//	TEST_SLOW=1 TEST_NIGHTLY=1 go test ./test/languages -v -timeout 1h
package languages

import (
	"log"
	"os"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 5 && os.Args[1] == goWorkerMode {
		log.Fatal(runGoWorker(os.Args[2], os.Args[3], os.Args[4]))
	}
	if len(os.Args) > 1 && os.Args[1] == scriptWorkerMode {
		log.Fatal(runScriptWorker(os.Args[2:]))
	}
	if len(os.Args) == 5 && os.Args[1] == lockHolderMode {
		isHeld, err := runGoHolder(os.Args[2], os.Args[3], os.Args[4])
		if err != nil {
			log.Fatal(err)
		}
		if !isHeld {
			os.Exit(lostStatus)
		}
		return
	}
	slow.Overlap()
	status := proc.Main(m)
	if err := removeNodePackage(); err != nil {
		log.Print(err)
	}
	os.Exit(status)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
