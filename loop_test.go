package drystone_test

import (
	"testing"

	"github.com/drystone-store/drystone/drystonetest"
)

func TestLoopOfExample(t *testing.T) {
	drystonetest.CheckLoop(t, func(c *drystonetest.Copy) { collectWords(c.OpenLog()) }, "one", "two")
}
