package generals

import (
	"fmt"
	"math"
	"time"
)

const (
	// slowLoss is the lowest rate of message loss at which the command explains why a run is slow.
	// Below it, a run takes only seconds.
	slowLoss = 0.5

	// slownessInterval is the minimum time before the first report of a slow run, and between two
	// reports.
	slownessInterval = 10 * time.Second

	// resendMessages is how many messages in a row must arrive for a follower to get an entry that was
	// lost: a heartbeat, its reply, an empty AppendEntries, its reply, and the entry. The leader
	// resends an entry only after the first four, because until then the original may be delayed
	// rather than lost.
	resendMessages = 5
)

// reportSlowness prints that the generals are still trying, at most once per slownessInterval, and
// only if the loss is at least slowLoss. The first report also explains why they are slow.
func (c *camp) reportSlowness() {
	o := &c.options
	elapsed := time.Since(c.story.began)
	if o.Progress == nil || o.Loss < slowLoss || elapsed < c.slowReportedAt+slownessInterval {
		return
	}
	text := fmt.Sprintf("Still trying after %.0f s. %d messengers have been caught, heartbeats "+
		"included. Ctrl-C ends the run.\n", elapsed.Seconds(), c.story.losses.Load())
	if c.slowReportedAt == 0 {
		text = "\n" + text + formatSlowness(o) + "\n"
	}
	c.slowReportedAt = elapsed
	c.story.pause(func() { fmt.Fprint(o.Progress, text) })
}

// formatSlowness returns the explanation of a slow run, with an estimate of how long the leader
// needs to replace one lost entry.
func formatSlowness(o *Options) string {
	arrival := 1 - o.Loss
	heartbeats := 1 / math.Pow(arrival, resendMessages)
	return fmt.Sprintf(`It is slow because a messenger arrives with a probability of only %.4g.
To replace a lost log entry, %d messengers in a row must arrive: the leader's heartbeat, the reply,
the question whether the entry is missing, the answer, and the entry itself.
They do with a probability of %.4g^%d, or once in %.0f heartbeats. With a heartbeat every %d ms,
that takes about %.0f s, and a decision needs several entries. Loss delays the decision, but never
lets two generals learn different hours. A lower --loss is faster.
`, arrival, resendMessages, arrival, resendMessages, heartbeats, o.heartbeat().Milliseconds(),
		heartbeats*o.heartbeat().Seconds())
}
