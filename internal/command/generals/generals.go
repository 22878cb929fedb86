// Package generals tells how three generals agree on one hour, though their messengers get lost.
// Each general is a node of a real cluster, in this process, and the messengers are its
// connections.
package generals

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/drystone-store/drystone/internal/base/words"
)

const (
	// Count is how many generals there are, and majority how many can take the city.
	Count    = 3
	majority = Count/2 + 1

	// MaxDelay is the most that Options.Delay may be. A node gives up a new connection after 5 s,
	// whatever its other timeouts are, and it takes three messengers to open one.
	MaxDelay = time.Second

	maxHourBytes = 100
)

// Options say what the generals are up against.
type Options struct {
	Loss     float64       // the share of messengers that are caught, from 0 to 1
	Delay    time.Duration // of each messenger at least; at most twice as much
	Captured [Count]bool   // before they have said which hour they want
	Hours    [Count]string // that they propose; see ParseHour
	HTTP     [Count]string // addresses to serve at; "": nowhere
	Story    io.Writer     // nil: it is not told
	Progress io.Writer     // for the reports of a slow run, which are not part of the story; nil: none
	JSON     bool          // each line of the story is an object
	Trace    bool          // print Raft's trace lines in place of plain sentences; JSON always does

	network *network // nil: TCP on loopback
}

// ErrInterrupted says that the context ended before the story did.
var ErrInterrupted = errors.New("interrupted before the run had finished")

// ParseHour returns an hour without the spaces around it. The error follows the words "the hour".
func ParseHour(s string) (string, error) {
	switch s = strings.TrimSpace(s); {
	case s == "":
		return "", errors.New("is empty")
	case len(s) > maxHourBytes || strings.ContainsFunc(s, unicode.IsControl):
		return "", fmt.Errorf("must be one line of at most %d bytes", maxHourBytes)
	}
	return s, nil
}

// Run tells the story, and returns the hour that each general knows; "": none. Those who have an
// hour have the same. The error is ErrInterrupted, or tells in words what this machine lacks.
func Run(ctx context.Context, o Options) (known [Count]string, err error) {
	c, err := pitch(ctx, o)
	defer c.strike()
	if err != nil {
		return known, err
	}
	c.story.printOpening(o.Loss)
	c.story.tell(event{
		Kind: "begin",
		Text: "A general attacks only at an hour that a majority, 2 of 3, has committed.",
	})
	if o.Loss < 1 { // or they would never meet
		c.meet()
	}
	known = c.council()
	if err := c.failure(); err != nil {
		return known, err
	}
	interrupted := ctx.Err() != nil
	c.story.end(ending(known, interrupted))
	if interrupted {
		return known, ErrInterrupted
	}
	return known, nil
}

// Serve runs the generals' nodes at Options.HTTP until ctx ends, for people who call them. It calls
// ready once they can decide; the story waits meanwhile, so ready may write where it does.
func Serve(ctx context.Context, o Options, ready func()) error {
	c, err := pitch(ctx, o)
	defer c.strike()
	if err != nil {
		return err
	}
	c.story.printOpening(o.Loss)
	if c.meet(); c.ctx.Err() == nil {
		c.story.tell(event{Kind: "ready", Text: "The generals are ready for proposals."})
		c.story.pause(ready)
	}
	<-c.ctx.Done()
	if err := c.failure(); err != nil {
		return err
	}
	c.story.end(event{Kind: "end", Outcome: "stopped", Text: "The generals have stopped."})
	return nil
}

// ending is the last line of the story.
func ending(known [Count]string, interrupted bool) event {
	if interrupted {
		return event{
			Kind: "end", Outcome: "interrupted", Text: "The run was interrupted, and nobody attacks.",
		}
	}
	e := event{Kind: "end", Outcome: "attack"}
	var names []string
	for i, hour := range known {
		if hour != "" {
			e.Hour, e.Attackers, names = hour, append(e.Attackers, i+1), append(names, general(i))
		}
	}
	if len(names) < majority {
		return event{
			Kind: "end", Outcome: "no_attack", Text: "Nobody attacks. An attack needs two generals who " +
				"know the same hour.",
		}
	}
	e.Text = words.List(names) + " attack at " + e.Hour + ", the first proposal in the committed log."
	return e
}

func general(i int) string { return fmt.Sprintf("General %d", i+1) }
