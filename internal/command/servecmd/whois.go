package servecmd

import (
	"context"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/core/wire"
	"github.com/drystone-store/drystone/internal/node/transport"
)

// askTimeout is how long an unreachable peer may delay the start of a new node.
const askTimeout = time.Second

// askMembers queries the nodes at plan.PeersToAsk, and returns the advertised peer addresses of the
// members that respond, by ID. It returns nil at the first start of a cluster, when no node is a
// member yet, and also if the nodes belong to several clusters.
func askMembers(ctx context.Context, plan *nodeconfig.Plan) map[uint64]string {
	addresses := plan.PeersToAsk()
	if len(addresses) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	tls := &nodeTLS{plan.Config.TLS, plan.Config.AllowPlain}
	security, _ := tls.nodeCredentials(plan.Config.Node.ID)
	answers := map[uint64]string{}
	clusters := map[string]bool{}
	for _, h := range askWhoIs(ctx, security, addresses) {
		if h.Cluster != "" && h.Node != 0 {
			answers[h.Node] = h.Peer
			clusters[h.Cluster] = true
		}
	}
	if len(clusters) != 1 {
		return nil
	}
	return answers
}

// askWhoIs queries the given peer addresses concurrently, and returns the Hello message of each
// node that responds.
func askWhoIs(ctx context.Context, s *transport.Security, addresses []string) []wire.Hello {
	var hellos []wire.Hello
	var wg sync.WaitGroup
	var mu sync.Mutex
	for _, a := range addresses {
		if a == "" {
			continue
		}
		wg.Go(func() {
			h, err := s.WhoIs(ctx, a)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			hellos = append(hellos, h)
		})
	}
	wg.Wait()
	return hellos
}
