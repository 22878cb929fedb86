package storeresp_test

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

func TestOverloadIsWaitedOutByABlockingRead(t *testing.T) {
	t.Parallel()
	for name, command := range map[string]string{
		"XREADGROUP": awaitEntry("g", "a"), "BLMOVE": "BLMOVE list to LEFT LEFT 0",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, 1, nil)
			r, job := c.connect(0), strings.Repeat("x", 100_000)
			r.do("XADD", "s", "1", "f", job)
			r.do("LPUSH", "list", job)
			r.run("XGROUP CREATE s g 0", "+OK")
			budget := c.nodes[0].Gateway().Budget()
			others := budget.Claim()
			others.Set(budget.Size())
			r.send(command)
			node := warningtest.InProcess(c.nodes[0].Handler(), "", nil)
			poll.Eventually(c.t, "a refusal for overload", func() bool {
				return strings.Contains(node.Get("/metrics"), `code="overload"`)
			})
			others.Release()
			r.expect(command, "…xxx…")
		})
	}
}
