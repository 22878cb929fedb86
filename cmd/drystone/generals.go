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

	"github.com/drystone-store/drystone/internal/command"
	"github.com/drystone-store/drystone/internal/generals"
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
}

func newGeneralsCommand() *cobra.Command {
	var g generalsFlags
	c := &cobra.Command{
		Use:   "generals",
		Short: "Watch three generals agree on one hour, though their messengers get lost",
		Long: `Three generals are around a city, and two of them can take it if they attack at one hour. They
can only send messengers, and some of those are caught. Each general proposes an hour.

They are three nodes of a real cluster in this process, and what they decide is told in the words of
its log: n1@2 is node 1 in term 2, and 3@2 is entry 3 of term 2. docs/generals.md explains it.`,
		Example: `  drystone generals
  drystone generals --loss 0.5 --capture 2
  drystone generals --serve               then: curl -X POST localhost:10000/attack -d midnight`,
		Args: command.NoArguments,
		RunE: func(c *cobra.Command, _ []string) error {
			o, err := g.options(c.Flags().Changed)
			if err != nil {
				return err
			}
			o.Story = c.OutOrStdout()
			o.JSON, _ = c.Flags().GetBool("json") // every command has it
			ctx, stop := signal.NotifyContext(c.Context(), syscall.SIGTERM, syscall.SIGINT)
			defer stop()
			if g.serve {
				return serveGenerals(ctx, o)
			}
			if _, err := generals.Run(ctx, o); err != nil {
				return command.Failed("%v", err)
			}
			return nil
		},
	}
	f := c.Flags()
	f.Float64Var(&g.loss, "loss", 0.3, "the share of messengers that are caught, from 0 to 1")
	f.DurationVar(&g.delay, "delay", 200*time.Millisecond,
		"a messenger takes so long, or up to twice that; at most 1s")
	f.IntSliceVar(&g.captured, "capture", nil,
		"these generals are captured before they propose, as in 2 or 1,3")
	f.StringVar(&g.hours, "hours", "dawn,noon,midnight", "what the generals propose")
	f.BoolVar(&g.reliable, "reliable", false, "all messengers arrive, at once")
	f.BoolVar(&g.unreliable, "unreliable", false,
		"some do not, as --loss and --delay say; so it is without a flag")
	f.BoolVar(&g.serve, "serve", false,
		"serve at ports 10000 to 10002 until Ctrl-C, and let people propose")
	return c
}

// options checks the flags. given says whether one was typed.
func (g *generalsFlags) options(given func(flag string) bool) (o generals.Options, err error) {
	switch {
	case !(g.loss >= 0 && g.loss <= 1): // NaN is neither
		return o, command.Misused("--loss %v: a number from 0 to 1 is needed, as in 0.3", g.loss)
	case g.delay < 0:
		return o, command.Misused("--delay %v: a time from 0s to %v is needed", g.delay,
			generals.MaxDelay)
	case g.delay > generals.MaxDelay:
		return o, command.Misused("--delay %v: a time from 0s to %v is needed; slower messengers "+
			"can't open a connection in the 5s that a node waits for it", g.delay, generals.MaxDelay)
	}
	if err := g.conflict(given); err != nil {
		return o, err
	}
	if !g.reliable {
		o.Loss, o.Delay = g.loss, g.delay
	}
	for _, n := range g.captured {
		if n < 1 || n > generals.Count {
			return o, command.Misused("--capture %d: the generals are 1, 2 and 3", n)
		}
		o.Captured[n-1] = true
	}
	hours := strings.Split(g.hours, ",")
	if len(hours) != generals.Count {
		return o, command.Misused("--hours needs three, as in dawn,noon,midnight")
	}
	for i, hour := range hours {
		if o.Hours[i], err = generals.ParseHour(hour); err != nil {
			return o, command.Misused("--hours: the hour of general %d %v", i+1, err)
		}
	}
	return o, nil
}

// conflict refuses two flags of which one would have to be ignored.
func (g *generalsFlags) conflict(given func(flag string) bool) error {
	exclude := func(flag, other, why string) error {
		return command.Misused("%s and %s exclude each other: %s", flag, other, why)
	}
	loss, delay := fmt.Sprint("--loss ", g.loss), fmt.Sprint("--delay ", g.delay)
	switch {
	case g.reliable && g.unreliable:
		return exclude("--reliable", "--unreliable", "either all messengers arrive, or not")
	case g.reliable && given("loss") && g.loss > 0:
		return exclude("--reliable", loss, "reliable messengers are never caught")
	case g.reliable && given("delay") && g.delay > 0:
		return exclude("--reliable", delay, "reliable messengers arrive at once")
	case g.unreliable && g.loss == 0:
		return exclude("--unreliable", loss, "some unreliable messengers are caught")
	case g.serve && given("hours"):
		return exclude("--serve", "--hours", "the callers propose the hours")
	case g.serve && given("capture"):
		return exclude("--serve", "--capture", "all three generals serve")
	case g.serve && g.loss == 1:
		return exclude("--serve", loss, "no caller would ever get an hour")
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
  curl localhost:10002/commit        what was decided
  curl localhost:10000/heartbeat     who leads
  curl localhost:10000/vote          whether general 1 would vote for another

`)
	})
	if err != nil {
		return command.Failed("%v", err)
	}
	return nil
}
