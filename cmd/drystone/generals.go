package main

import (
	"context"
	"fmt"
	"net"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/generals"
)

// generalsPort is that of the first general, as in the exercise that the story comes from.
const generalsPort = 10000

// generalsFlags is the command line of generals.
type generalsFlags struct {
	loss                        float64
	delay                       time.Duration
	captured                    []int
	hours                       string
	reliable, unreliable, serve bool
	trace                       bool
}

func newGeneralsCommand() *cobra.Command {
	var g generalsFlags
	c := &cobra.Command{
		Use:   "generals",
		Short: "Watch three generals reach consensus despite lost messages",
		Long: `Three generals surround a city. They can take it if at least two attack at the
same hour. Each general proposes an hour, but they can only send messengers, and
some messengers are caught.

Each general is a node of a real Raft cluster in this process, and each
messenger is a message between nodes. The output tells their story; --trace
shows it in Raft's terms. docs/start/page.md explains more.

With --serve, you make the proposals. Each general answers HTTP requests on a
port of its own, and --loss and --delay still apply between the generals:
  /attack     proposes the hour in the body, and returns the decided hour
  /commit     returns the decided hour
  /heartbeat  names the leader
  /vote       returns "no" if this general is the leader, otherwise "yes"

With --json, each line is an object with seconds, event and text, and with
general and hour where they apply. The trace lines are always included. The
event is begin, log (a decision of Raft), caught (a lost message), waits,
captured, proposes, learns, learns_nothing or end. The last line has attackers
and outcome, which is attack, no_attack or interrupted. With --serve, the event
ready means that the generals accept proposals, and the outcome is stopped.`,
		Example: `  drystone generals
  drystone generals --loss 0.5 --capture 2
  drystone generals --serve    # and then, in another terminal:
  curl -X POST localhost:10000/attack -d midnight
  curl localhost:10002/commit`,
		Args: cli.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			o, err := g.options(c.Flags().Changed)
			if err != nil {
				return err
			}
			o.Story = c.OutOrStdout()
			o.Trace = g.trace
			o.JSON, _ = c.Flags().GetBool("json") // every command has it
			if !o.JSON {
				o.Progress = c.ErrOrStderr()
			}
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			if g.serve {
				return serveGenerals(ctx, o)
			}
			if _, err := generals.Run(ctx, o); err != nil {
				return cli.Errorf("%v", err)
			}
			return nil
		},
	}
	f := c.Flags()
	f.Float64Var(&g.loss, "loss", 0.3, "probability that a message is lost, from 0 to 1")
	f.DurationVar(&g.delay, "delay", 200*time.Millisecond,
		"minimum delay of a message, at most 1s; a message takes up to twice as long")
	f.IntSliceVar(&g.captured, "capture", nil,
		"generals whose nodes crash before they propose an hour, such as 2 or 1,3")
	f.StringVar(&g.hours, "hours", "dawn,noon,midnight",
		"three comma-separated attack times, one for each general to propose")
	f.BoolVar(&g.reliable, "reliable", false, "deliver every message, without delay")
	f.BoolVar(&g.unreliable, "unreliable", false,
		"lose and delay messages according to --loss and --delay; this is the default")
	f.BoolVar(&g.serve, "serve", false,
		"accept proposals over HTTP on ports 10000 to 10002, until Ctrl-C")
	f.BoolVar(&g.trace, "trace", false,
		"show votes, commits and lost messages as Raft trace lines, after a legend")
	return c
}

// options checks the flags. given says whether one was typed.
func (g *generalsFlags) options(given func(flag string) bool) (o generals.Options, err error) {
	switch {
	case !(g.loss >= 0 && g.loss <= 1): // NaN is neither
		return o, cli.Usagef("--loss %v: must be a number from 0 to 1, such as 0.3", g.loss)
	case g.delay < 0:
		return o, cli.Usagef("--delay %v: must be from 0s to %v", g.delay,
			generals.MaxDelay)
	case g.delay > generals.MaxDelay:
		return o, cli.Usagef("--delay %v: must be from 0s to %v; with a longer delay, a "+
			"handshake exceeds the nodes' 5s connection timeout", g.delay, generals.MaxDelay)
	}
	if err := g.conflict(given); err != nil {
		return o, err
	}
	if !g.reliable {
		o.Loss, o.Delay = g.loss, g.delay
	}
	for _, n := range g.captured {
		if n < 1 || n > generals.Count {
			return o, cli.Usagef("--capture %d: the generals are 1, 2 and 3", n)
		}
		o.Captured[n-1] = true
	}
	hours := strings.Split(g.hours, ",")
	if len(hours) != generals.Count {
		return o, cli.Usagef("--hours must list three hours, such as dawn,noon,midnight")
	}
	for i, hour := range hours {
		if o.Hours[i], err = generals.ParseHour(hour); err != nil {
			return o, cli.Usagef("--hours: invalid hour for general %d: it %v", i+1, err)
		}
	}
	return o, nil
}

// conflict refuses two flags of which one would have to be ignored.
func (g *generalsFlags) conflict(given func(flag string) bool) error {
	exclude := func(flag, other, why string) error {
		return cli.Usagef("%s cannot be combined with %s: %s", flag, other, why)
	}
	loss, delay := fmt.Sprint("--loss ", g.loss), fmt.Sprint("--delay ", g.delay)
	switch {
	case g.reliable && g.unreliable:
		return exclude("--reliable", "--unreliable", "they are opposites")
	case g.reliable && given("loss") && g.loss > 0:
		return exclude("--reliable", loss, "a reliable network loses no messages")
	case g.reliable && given("delay") && g.delay > 0:
		return exclude("--reliable", delay, "a reliable network has no delay")
	case g.unreliable && g.loss == 0:
		return exclude("--unreliable", loss, "an unreliable network loses some messages")
	case g.serve && given("hours"):
		return exclude("--serve", "--hours", "with --serve, the hours are proposed over HTTP")
	case g.serve && given("capture"):
		return exclude("--serve", "--capture", "--serve keeps all three generals running")
	case g.serve && g.loss == 1:
		return exclude("--serve", loss, "if every message is lost, no hour can be decided")
	}
	return nil
}

// serveGenerals serves the calls of the exercise.
func serveGenerals(ctx context.Context, o generals.Options) error {
	for i := range o.HTTP {
		o.HTTP[i] = net.JoinHostPort("127.0.0.1", strconv.Itoa(generalsPort+i))
	}
	err := generals.Serve(ctx, o, func() {
		if o.JSON {
			return
		}
		fmt.Fprint(o.Story, `
General 1 is at port 10000, 2 at 10001, 3 at 10002:
  curl -X POST localhost:10000/attack -d midnight
  curl -X POST localhost:10001/attack -d noon
  curl localhost:10002/commit        the decided hour
  curl localhost:10000/heartbeat     the current leader
  curl localhost:10000/vote          "no" if general 1 is the leader, otherwise "yes"

`)
	})
	if err != nil {
		return cli.Errorf("%v", err)
	}
	return nil
}
