package node

import (
	"log/slog"
	"strings"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// said is what a log was told, a line each, without the time.
type said struct {
	mu   sync.Mutex
	text strings.Builder
}

func (s *said) Write(b []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.Write(b)
}

func (s *said) String() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text.String()
}

func (s *said) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(s, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		},
	}))
}

// A running node tells its log that the majority is lost, and who leads when it is back.
func TestOutageInTheLog(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		log := new(said)
		c := newCluster(t, 3)
		config := c.configs[1]
		config.Logger = log.logger()
		c.configs[1] = config
		c.Start(1, 2, 3)
		c.Leader()
		poll.Eventually(t, "the leader is told", func() bool {
			return strings.Contains(log.String(), " is the leader\"")
		})
		c.Stop(2)
		c.Stop(3)
		// It leads until it notices; then it says once what is missing.
		poll.Eventually(t, "the loss is told", func() bool {
			return strings.Contains(log.String(), "nodes 2 and 3 are not responding")
		})
		c.Start(2)
		poll.Eventually(t, "its end is told", func() bool {
			return strings.Contains(log.String(), "quorum is restored")
		})
		if n := strings.Count(log.String(), "level=WARN msg=\"no leader: "); n != 1 {
			t.Errorf("the loss is told %d times:\n%s", n, log)
		}
	})
}
