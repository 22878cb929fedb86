package limits

import (
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// A pop above the limit on blocked requests is refused. If it waited, such pops would take the
// connections that are kept for the pushes.
func TestBlockedLimitRefusesRedisCommands(t *testing.T) {
	t.Parallel()
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true}).WaitLeader()
	err := unix.Prlimit(n.Pid(), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 128, Max: 128}, nil)
	if err != nil {
		t.Fatal(err)
	}
	do := func(command ...string) []string {
		conn := e2e.DialRESP(t, n)
		t.Cleanup(func() { conn.Close() })
		reply, err := conn.Do(command...)
		if err != nil {
			t.Fatalf("%s: %v", command, err)
		}
		return append(reply.Texts(), reply.Text)
	}
	connections, err := strconv.Atoi(do("CONFIG", "GET", "maxclients")[1])
	if err != nil || connections > 128 {
		t.Fatalf("maxclients is %d, %v", connections, err)
	}
	for range connections * 3 / 4 {
		do("SUBSCRIBE", "news")
	}
	for _, command := range []string{"BLPOP jobs 0", "SUBSCRIBE news"} {
		if got := do(strings.Fields(command)...); !strings.Contains(got[0], "blocked requests") {
			t.Errorf("%s: got %q", command, got)
		}
	}
}
