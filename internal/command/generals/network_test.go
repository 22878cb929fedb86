package generals

import (
	"context"
	"net"
	"testing"

	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/pipenet"
)

// pipes returns a network without sockets, for a test in virtual time.
func pipes() *network {
	links := pipenet.New()
	return &network{
		listen: func() (net.Listener, error) { return links.Listen(pipenet.NewAddress()), nil },
		openLine: func(target string) (*proxy.Line, error) {
			dial := func(ctx context.Context) (net.Conn, error) { return links.Dial(ctx, target) }
			return proxy.Serve(links.Listen(pipenet.NewAddress()), dial, true), nil
		},
		dial: links.Dial,
	}
}

// runInBubble runs a subtest in virtual time.
func runInBubble(t *testing.T, name string, test func(*testing.T)) {
	t.Run(name, func(t *testing.T) { localcluster.InBubble(t, test) })
}
