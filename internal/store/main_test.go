package store_test

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	slow.CollectLess()
	m.Run()
}
