package upgrade

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestSample(t *testing.T) {
	slow.Sample(t, TestSeedCalls, TestReleasedData01, TestReleasedRefusals04)
}
