package seeds

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/proof/sim"
)

// otherEndings maps a scenario to another that begins with the same parts and ends differently. In
// Figure 8 of the Raft paper, (e) happens instead of (d), so one run cannot show both.
var otherEndings = map[string]string{"figure8": "figure8-committed"}

// narrationWidth is the column at which sentences wrap.
const narrationWidth = 100

// narrate prints what happened in the run of a scenario, if the run recorded that.
func (c *Command) narrate(r *sim.Report) {
	if len(r.Narration) == 0 {
		return
	}
	out := c.Narration
	o := r.Options
	fmt.Fprintf(out, "Scenario %s with seed %d, on the %s engine.\n", words.Escape(o.Scenario),
		o.Seed, o.Engine.Name)
	printWrapped(out, "", sim.LogLegend)
	fmt.Fprintln(out)
	printParts(out, r, 0)

	o.Scenario = otherEndings[o.Scenario]
	if o.Scenario == "" || !r.OK() {
		return
	}
	// Build new options, because the first run's may carry the hooks of --story and of the progress
	// line.
	other := sim.Run(sim.Options{
		Seed: o.Seed, Scenario: o.Scenario, Engine: c.Engine, Store: o.Store, Narrate: true,
	})
	shared := 0
	for shared < min(len(r.Narration), len(other.Narration)) &&
		slices.Equal(r.Narration[shared].Lines, other.Narration[shared].Lines) {
		shared++
	}
	fmt.Fprintf(out, "The other ending is a second run, of scenario %s.", o.Scenario)
	if shared > 0 {
		fmt.Fprintf(out, " It is the same through %s.", r.Narration[shared-1].Label)
	}
	fmt.Fprint(out, "\n\n")
	printParts(out, &other, shared)
}

// narrateOneOf replays and narrates the first run that failed, or the first run if none did.
func (c *Command) narrateOneOf(s *sim.Summary) {
	if c.Narration == nil || c.Scenario == "" {
		return
	}
	o := c.Options
	o.Narrate = true
	if len(s.Failed) > 0 {
		o.Seed = s.Failed[0].Options.Seed
	}
	r := sim.Run(o)
	c.narrate(&r)
}

// printParts prints a run's parts from the given one on, and the property that it violated, if any.
func printParts(out io.Writer, r *sim.Report, from int) {
	for _, part := range r.Narration[from:] {
		margin := part.Label
		if margin != "" {
			margin += " "
		}
		for _, line := range part.Lines {
			printWrapped(out, margin, line)
			margin = strings.Repeat(" ", len(margin))
		}
	}
	if !r.OK() {
		why, _, _ := strings.Cut(r.Detail, "\n")
		printWrapped(out, "", fmt.Sprintf("The run ended with a violation of the property %s: %s.",
			r.Property, words.Escape(why)))
		fmt.Fprintln(out)
	}
}

// printWrapped prints text after a margin. It does not wrap a table row, which begins with a space.
func printWrapped(out io.Writer, margin, text string) {
	if text == "" || text[0] == ' ' {
		fmt.Fprintln(out, strings.TrimRight(margin+text, " "))
		return
	}
	first, rest, _ := strings.Cut(text, " ")
	line := margin + first
	for word := range strings.FieldsSeq(rest) {
		if utf8.RuneCountInString(line+word) >= narrationWidth {
			fmt.Fprintln(out, line)
			line = strings.Repeat(" ", len(margin)) + word
		} else {
			line += " " + word
		}
	}
	fmt.Fprintln(out, line)
}
