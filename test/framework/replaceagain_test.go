package framework

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

func TestReplaceMemberAgainSparesTheReplacement(t *testing.T) {
	inBubble(t, func(b *bubble) {
		c := newBackedUp(b)
		replace := func(timeout time.Duration) error {
			ctx, cancel := context.WithTimeout(b.Context(), timeout)
			defer cancel()
			_, err := c.logs[0].Node().ReplaceMember(ctx, 3)
			return err
		}
		expectRefusal := func(err error, advice string) {
			b.Helper()
			e, _ := errors.AsType[*client.Error](err)
			if e == nil || e.Code != "member_exists" || !strings.Contains(e.Detail, advice) {
				b.Fatalf("ReplaceMember returns %v, want the advice %q", err, advice)
			}
		}
		c.wipe(2)
		b.must(replace(10 * time.Second))
		c.start(2)
		c.expect("data")
		expectRefusal(replace(10*time.Second), "stop the node first")

		c.stop(2)
		expectRefusal(replace(2*time.Second), "may only be restarting")
		result := make(chan error)
		go func() { result <- replace(10 * time.Second) }()
		time.Sleep(2 * time.Second)
		c.start(2)
		expectRefusal(<-result, "stop the node first")
		c.expect("data")

		// A replacement that is dead goes within the default timeout.
		c.wipe(2)
		b.must(replace(client.DefaultTimeout))
		c.start(2)
		c.expect("data")

		// A replacement that has come back empty goes without a wait.
		c.wipe(2)
		c.start(2)
		time.Sleep(2 * time.Second)
		b.must(replace(2 * time.Second))
		c.expect("data")
	})
}
