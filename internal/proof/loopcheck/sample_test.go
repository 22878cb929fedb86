package loopcheck

import (
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) { slow.Package(m).Run() }

func TestSample(t *testing.T) { slow.Sample(t) }
