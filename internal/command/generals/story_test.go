package generals

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/node/proxy"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// reader reads a story while it is told. A line waits until on has returned.
type reader struct {
	lines []string
	on    func(line string)
}

func (r *reader) Write(line []byte) (int, error) {
	r.lines = append(r.lines, string(line))
	if r.on != nil {
		r.on(string(line))
	}
	return len(line), nil
}

func (r *reader) String() string { return strings.Join(r.lines, "") }

func (r *reader) endsWith(t *testing.T, want string) {
	t.Helper()
	if len(r.lines) == 0 || !strings.Contains(r.lines[len(r.lines)-1], want) {
		t.Errorf("the story does not end with %q:\n%s", want, r)
	}
}

// Messengers are caught for longer than a general without hope would ask. These have hope: they go
// on, the story says so, and all learn the hour once messengers arrive again.
func TestAsksOn(t *testing.T) { localcluster.InBubble(t, testAsksOn) }

func testAsksOn(t *testing.T) {
	story := &reader{}
	c, err := pitch(t.Context(), Options{Hours: hours, Story: story, network: pipes()})
	defer c.strike()
	if err != nil {
		t.Fatal(err)
	}
	c.meet()
	var lifts []func()
	for _, line := range c.lines {
		lifts = append(lifts, line.Impose(proxy.Faults{Loss: 1}))
	}
	signs := 0
	c.story.mu.Lock()
	story.on = func(line string) {
		if !strings.Contains(line, "still wait for a proposed hour to be committed") {
			return
		}
		if signs++; signs == hopelessSigns+2 {
			for _, lift := range lifts {
				lift()
			}
		}
	}
	c.story.mu.Unlock()
	c.story.end(ending(c.council(), false))
	story.endsWith(t, "General 1, General 2 and General 3 attack at ")
}

// One army is too few, and a story that was interrupted is no success.
func TestEnding(t *testing.T) {
	for _, c := range []struct {
		known         [Count]string
		interrupted   bool
		outcome, text string
	}{
		{[Count]string{"noon", "", "noon"}, false, "attack", "General 1 and General 3 attack at noon"},
		{[Count]string{}, false, "no_attack", "Nobody attacks."},
		{[Count]string{1: "noon"}, false, "no_attack", "Nobody attacks."},
		{[Count]string{1: "noon"}, true, "interrupted", "The run was interrupted"},
	} {
		e := ending(c.known, c.interrupted)
		if e.Outcome != c.outcome || !strings.HasPrefix(e.Text, c.text) ||
			(e.Attackers != nil) != (c.outcome == "attack") {
			t.Errorf("%q, interrupted %v: %+v", c.known, c.interrupted, e)
		}
	}
}

// Ctrl-C ends the story with a sentence, whenever it comes.
func TestInterrupted(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, at := range []string{"A general attacks", "is captured", "proposes", "still waits for a " +
		"proposed"} {
		runInBubble(t, at, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			story := &reader{on: func(line string) {
				if strings.Contains(line, at) {
					cancel()
				}
			}}
			o := Options{Captured: [Count]bool{true, true}, Hours: hours, Story: story, network: pipes()}
			_, err := Run(ctx, o)
			if !errors.Is(err, ErrInterrupted) {
				t.Errorf("the error is %v", err)
			}
			story.endsWith(t, "The run was interrupted")
		})
	}
}

func TestPortInUse(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	address := l.Addr().String()
	err = Serve(t.Context(), Options{HTTP: [Count]string{1: address}}, func() {})
	want := "general 2 cannot listen on " + address + ": address already in use"
	if err == nil || err.Error() != want {
		t.Errorf("the error is %v", err)
	}
}
