package store_test

import (
	"flag"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() == "" { // it would flatter the benchmarks
		slow.CollectLess()
	}
	m.Run()
}
