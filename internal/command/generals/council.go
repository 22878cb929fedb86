package generals

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/node"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/store/native"
)

const (
	// decision is what the generals decide, as a name in the store.
	decision = "attack"

	// lookEvery is how often a general looks into his own log.
	lookEvery = 20 * time.Millisecond

	// hopelessSigns is how often the story says that a general still asks, if he can never succeed.
	hopelessSigns = 4
)

// signEvery is how often the story says who still waits.
func (o *Options) signEvery() time.Duration { return min(2*o.patience(), 3*time.Second) }

// meet waits until all nodes can take a proposal, or the camp's context ends. That takes a leader
// who has heard of all three, so nobody is captured before.
func (c *camp) meet() {
	look, sign := time.NewTicker(lookEvery), time.NewTicker(c.options.signEvery())
	defer look.Stop()
	defer sign.Stop()
	for {
		var late []string
		text := "No leader is elected yet."
		for i, n := range c.nodes {
			s, _ := n.Node().Status(c.ctx, 0) // it waits for nothing
			if s.ClusterVersion != api.ClusterVersion {
				late = append(late, general(i))
			}
			if s.LeaderID == s.NodeID {
				text = ""
			}
		}
		if len(late) == 0 {
			return
		}
		if text == "" {
			text = still(late, "wait") + " for the new leader's first log entries."
		}
		select {
		case <-look.C:
		case <-sign.C:
			c.story.tell(event{Kind: "waits", Text: text})
			c.reportSlowness()
		case <-c.ctx.Done():
			return
		}
	}
}

// council lets those who are not captured propose, and returns the hour that each has learned. It
// ends when all of them have one. Only where that can never be does it end after a time.
func (c *camp) council() (known [Count]string) {
	var asking []int
	for i, captured := range c.options.Captured {
		switch {
		case c.ctx.Err() != nil:
			return known
		case captured:
			c.capture(i)
			c.story.tell(deed("captured", i, "is captured: the node crashes", ""))
		default:
			asking = append(asking, i)
		}
	}
	hopeless := ""
	if c.options.Loss >= 1 {
		hopeless = "every message is lost, so no proposal can be committed"
	} else if len(asking) < majority {
		hopeless = "a majority is down, so no proposal can be committed"
	}

	ctx, cancel := context.WithCancel(c.ctx)
	defer cancel()
	done := make(chan int, Count) // who has stopped asking
	for _, i := range asking {
		go func() {
			known[i] = c.ask(ctx, c.nodes[i].Node(), i, c.options.Hours[i])
			if known[i] == "" && c.ctx.Err() == nil {
				c.learnsNothing(i, hopeless)
			}
			done <- i
		}()
	}
	sign := time.NewTicker(c.options.signEvery())
	defer sign.Stop()
	for signs := 0; len(asking) > 0; {
		select {
		case i := <-done:
			asking = slices.DeleteFunc(asking, func(j int) bool { return j == i })
		case <-sign.C:
			if signs++; hopeless != "" && signs > hopelessSigns {
				cancel()
				continue
			}
			var names []string
			for _, i := range asking {
				names = append(names, general(i))
			}
			text := still(names, "wait") + " for a proposed hour to be committed."
			c.story.tell(event{Kind: "waits", Text: text})
			if hopeless == "" {
				c.reportSlowness()
			}
		}
	}
	return known
}

// ask has a general propose an hour until he reads the decided one in his log; "": ctx ended first.
// He does not wait for the answer to his own proposal, whose messengers may be caught for long.
func (c *camp) ask(ctx context.Context, n *node.Node, i int, hour string) string {
	c.story.tell(deed("proposes", i, "proposes "+hour, hour))
	ctx, cancel := context.WithCancel(ctx)
	var proposing sync.WaitGroup
	defer proposing.Wait()
	defer cancel()
	proposing.Go(func() { c.propose(ctx, n, hour) })
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for {
		select {
		case <-look.C:
		case <-ctx.Done():
			return ""
		}
		if decided := read(ctx, n); decided != "" {
			c.story.tell(deed("learns", i, "learns that the attack is at "+decided, decided))
			return decided
		}
	}
}

// propose carries an hour to the log, until it is there or ctx ends. To repeat it does no harm:
// only the first proposal counts.
func (c *camp) propose(ctx context.Context, n *node.Node, hour string) {
	command := native.EncodeCommand(nil, native.Decide{Name: decision, Value: []byte(hour)})
	for {
		attempt, cancel := context.WithTimeout(ctx, time.Minute) // the node sends it again by itself
		result, _ := n.Do(attempt, api.Request{Kind: api.MachineCommand, Command: command})
		cancel()
		if result.Outcome == api.Applied {
			return
		}
		// A node without a leader may refuse at once.
		if !ctxtime.Sleep(ctx, c.options.heartbeat()) {
			return
		}
	}
}

// read returns the hour in a general's own log; "": it has none yet. It needs no messenger: a node
// applies only what a majority has, and a decision never changes.
func read(ctx context.Context, n *node.Node) string {
	query := native.EncodeQuery(nil, native.GetDecision{Name: decision})
	return hourOf(n.Query(ctx, query, api.ReadOptions{Consistency: api.Stale}).Reply)
}

// hourOf is the hour in a reply; "": it has none.
func hourOf(reply []byte) string {
	r, err := execution.DecodeReply(reply)
	if err != nil || len(r.Values) != 1 {
		return ""
	}
	return string(r.Values[0])
}

func (c *camp) learnsNothing(i int, why string) {
	c.story.tell(deed("learns_nothing", i, "learns nothing: "+why, ""))
}

// still says who goes on with something: "General 1 still waits".
func still(names []string, verb string) string {
	if len(names) == 1 {
		verb += "s"
	}
	return words.List(names) + " still " + verb
}
