package drystone_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// While upgrades are held, all nodes can run a new release and go back to the old one.
func TestHeldUpgrade(t *testing.T) {
	t.Parallel()
	versions := []int{1, 1, 1}
	c, ctx := releases(t, versions), within(t, 2*time.Minute)
	hold := func(hold bool) {
		t.Helper()
		err := c.node(0).Write(ctx, "settings/hold-upgrades", hold, nil)
		if err != nil || c.status(0).AppHeld != hold {
			t.Fatalf("hold-upgrades is not %v: %v", hold, err)
		}
	}
	sees := func(operation string, want int) {
		t.Helper()
		for i := range versions {
			var saw int
			if err := c.node(i).Write(ctx, operation, nil, &saw); err != nil || saw != want {
				t.Fatalf("%s at node %d sees version %d and not %d, %v", operation, i, saw, want, err)
			}
		}
	}
	hold(true)
	c.restartWith(versions, 2, c.all()...)
	sees("write", 1)
	err := c.node(1).Write(ctx, "new-write", nil, nil)
	if !errors.Is(err, drystone.ErrNeedsUpgrade) || !strings.Contains(err.Error(), "are held") {
		t.Errorf("a new write: %v", err)
	}
	c.restartWith(versions, 1, c.all()...)
	sees("write", 1)
	c.restartWith(versions, 2, c.all()...)
	hold(false)
	sees("new-write", 2)
	c.settle()
}
