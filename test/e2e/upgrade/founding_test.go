package upgrade

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A founder of 0.7 confirms no lineup: it forms the cluster as soon as it has met all founders.
func TestFoundingBeside07(t *testing.T) { foundBeside(t, proc.Release07) }

func TestFoundingBeside08(t *testing.T) { foundBeside(t, proc.Release08) }

func TestFoundingBeside09(t *testing.T) { foundBeside(t, proc.Release09) }

func TestFoundingBeside10(t *testing.T) { foundBeside(t, proc.Release10) }

func TestFoundingBeside11(t *testing.T) { foundBeside(t, proc.Release11) }

func TestFoundingBeside12(t *testing.T) { foundBeside(t, proc.Release12) }

func TestFoundingBeside13(t *testing.T) { foundBeside(t, proc.Release13) }

func TestFoundingBeside14(t *testing.T) { foundBeside(t, proc.Release14) }

func foundBeside(t *testing.T, release string) {
	t.Parallel()
	old := proc.ReleasedAt(t, release).Binary
	for olds := 1; olds <= 2; olds++ {
		t.Run(fmt.Sprint(olds, " of 3"), func(t *testing.T) {
			c := proc.New(t, proc.Options{})
			for _, n := range c.Nodes[:olds] {
				n.Upgrade(old)
			}
			for _, n := range c.Nodes {
				n.Start()
			}
			c.WaitReady()
			for _, n := range c.Nodes {
				awaitMembers(t, n, []recordedMember{{1, "", "voter"}, {2, "", "voter"}, {3, "", "voter"}})
			}
		})
	}
}
