package framework

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// TestLogRepairsItself: OpenLog succeeds on a damaged directory, refuses calls until a majority
// has replaced it, and then delivers each command once to the same loop.
func TestLogRepairsItself(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newTables(t, 3)
		for i := range 5 {
			c.add(2, fmt.Sprint("key", i%2))
		}
		c.agree()
		c.stop(1, 2)
		if err := os.Remove(filepath.Join(c.options[2].Dir, "mark")); err != nil {
			t.Fatal(err)
		}
		c.start(2)
		var refusal *drystone.Error
		_, err := c.at(2).put(within(t, time.Second), put{"key0", "x", -1}) // it retries so long
		if !errors.As(err, &refusal) || refusal.Code != "quarantined" {
			t.Errorf("a quarantined node answers %v", err)
		}
		c.start(1)
		poll.Eventually(t, "the node is repaired", func() bool { return c.status(2).Health == "ok" })
		if version := c.add(2, "key0"); version != 4 {
			t.Errorf("the fourth write of a key has version %d", version)
		}
		c.agree()
	})
}
