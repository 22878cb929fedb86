package limits

import (
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/store/keyspace"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var (
	uniquesClients  = flag.Int("uniques.clients", 200, "clients of TestUniquesFromManyClients")
	uniquesElection = flag.String("uniques.election", "3s",
		"its election timeout; a node's default of 300ms needs a quiet machine")
)

// TestUniquesFromManyClients sends pushes with the most names from many clients at once. Short
// names put the most jobs into an entry, and the longest cost the most memory. The term stays, and
// each push is either applied whole, or refused.
func TestUniquesFromManyClients(t *testing.T) {
	slow.Nightly(t)
	for _, nameBytes := range []int{4, keyspace.MaxUniqueBytes} {
		t.Run(fmt.Sprint(nameBytes), func(t *testing.T) {
			c := e2e.StartUpgraded(t, proc.Options{Flags: []string{"--election", *uniquesElection}})
			term := e2e.NodeStatus(t, c.WaitLeader()).Term
			start := time.Now()
			statuses := pushUniquesAtOnce(c, nameBytes)
			t.Logf("the statuses after %v: %v", time.Since(start), statuses)
			if after := e2e.NodeStatus(t, c.WaitLeader()).Term; after != term {
				t.Errorf("the term has risen from %d to %d", term, after)
			}
			applied := statuses[http.StatusOK]
			size := e2e.WantExit(t, 0, "size", "q", "--endpoints", c.Node(1).HTTP, "--timeout", "1m")
			if applied+statuses[http.StatusTooManyRequests] != *uniquesClients ||
				strings.TrimSpace(size) != fmt.Sprint(applied*native.MaxUniques) {
				t.Errorf("the stack has %s jobs", size)
			}
			e2e.WaitEqual(t, c.URLs())
		})
	}
}

// pushUniquesAtOnce returns how many clients got each HTTP status.
func pushUniquesAtOnce(c *proc.Cluster, nameBytes int) map[int]int {
	var requests []rawRequest
	for client := range *uniquesClients {
		names := make([]string, native.MaxUniques)
		for i := range names {
			// The last digits come first, so that the names are scattered.
			digits := []byte(strconv.FormatInt(int64(client*len(names)+i), 36))
			slices.Reverse(digits)
			names[i] = string(digits) + strings.Repeat("-", nameBytes-len(digits))
		}
		body, _ := json.Marshal(map[string]any{ // it has only strings and a number
			"values": make([]string, len(names)), "uniques": names, "keep_ms": keyspace.MaxKeepMs,
		})
		requests = append(requests, rawRequest{"POST", "/v1/stacks/q/push", string(body), ""})
	}
	var mu sync.Mutex
	var clients sync.WaitGroup
	statuses := map[int]int{}
	for i, request := range requests {
		clients.Go(func() {
			status, _ := sendWithin("60s", c.Nodes[i%len(c.Nodes)], request)
			mu.Lock()
			defer mu.Unlock()
			statuses[status]++
		})
	}
	clients.Wait()
	return statuses
}
