package generals

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ports"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

var hours = [Count]string{"dawn", "noon", "midnight"}

// Whoever is captured, and whatever is lost: all who have an hour have the same, and it is one that
// somebody proposed. Two of three can decide, and one alone never does.
func TestOneHour(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	for _, c := range []struct {
		name     string
		loss     float64
		captured [Count]bool
		decides  int // so many generals
	}{
		{"all", 0.3, [Count]bool{}, 3},
		{"reliable", 0, [Count]bool{}, 3},
		{"one is captured", 0.3, [Count]bool{1: true}, 2},
		{"one is left", 0, [Count]bool{true, false, true}, 0},
		{"none is left", 0, [Count]bool{true, true, true}, 0},
		{"no messenger arrives", 1, [Count]bool{}, 0},
	} {
		runInBubble(t, c.name, func(t *testing.T) {
			var story reader
			o := Options{
				Loss: c.loss, Delay: 5 * time.Millisecond, Captured: c.captured, Hours: hours, Story: &story,
				network: pipes(),
			}
			all, err := Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			why := map[bool]string{true: "every message is lost", false: "a majority is down"}
			var decided []string
			for i, hour := range all {
				if hour != "" {
					decided = append(decided, hour)
				} else if !c.captured[i] &&
					!strings.Contains(story.String(), general(i)+" learns nothing: "+why[c.loss == 1]) {
					t.Errorf("general %d is not told why he has no hour", i+1)
				}
			}
			if len(decided) != c.decides {
				t.Errorf("%d generals have an hour", len(decided))
			}
			if len(slices.Compact(decided)) > 1 ||
				len(decided) > 0 && !slices.Contains(hours[:], decided[0]) {
				t.Errorf("they attack at %q", decided)
			}
			end := "Nobody attacks."
			if len(decided) > 0 {
				end = "attack at " + decided[0]
			}
			story.endsWith(t, end)
			if strings.ContainsAny(story.String(), "@§") {
				t.Errorf("the story has trace lines:\n%s", &story)
			}
			events := strings.Replace(story.String(), formatOpening(c.loss), "", 1)
			before, _, _ := strings.Cut(events, " proposes ")
			if strings.Contains(before, "proposal") {
				t.Errorf("a proposal is caught before anybody has made one:\n%s", &story)
			}
		})
	}
}

// serve lets the generals serve until the test ends, and returns their addresses.
func serve(t *testing.T) [Count]string {
	t.Helper()
	free, err := ports.Free(Count)
	if err != nil {
		t.Fatal(err)
	}
	o := Options{Delay: time.Millisecond}
	for i, port := range free {
		o.HTTP[i] = ports.Loopback(port)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, ended := make(chan struct{}), make(chan error, 1)
	go func() { ended <- Serve(ctx, o, func() { close(ready) }) }()
	select {
	case <-ready:
	case err := <-ended:
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cancel()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
	return o.HTTP
}

// The curl lines of docs/start/page.md are typed as they stand there, but for the ports, and
// print what stands below them.
func TestCurlLines(t *testing.T) {
	slow.Long(t)
	slow.Needs(t, "curl")
	page, err := os.ReadFile("../../../docs/start/page.md")
	if err != nil {
		t.Fatal(err)
	}
	var places []string
	for i, address := range serve(t) {
		places = append(places, fmt.Sprint("localhost:", 10000+i), address)
	}
	lines, typed := strings.Split(string(page), "\n"), 0
	for i, line := range lines {
		line, ok := strings.CutPrefix(line, "$ curl ")
		if !ok {
			continue
		}
		typed++
		line = "curl --silent --show-error " + strings.NewReplacer(places...).Replace(line)
		out, err := exec.CommandContext(t.Context(), "sh", "-c", line).CombinedOutput()
		if err != nil || string(out) != lines[i+1]+"\n" {
			t.Errorf("%s prints %q, %v; the page has %q", line, out, err, lines[i+1])
		}
	}
	if typed < 3 {
		t.Errorf("the page has %d such lines", typed)
	}
}

// The calls of the exercise, each on every node.
func TestCalls(t *testing.T) {
	slow.Long(t)
	addresses := serve(t)
	call := func(i int, method, path, body string) string {
		t.Helper()
		r, err := http.NewRequest(method, "http://"+addresses[i]+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded") // as curl -d
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(a.StatusCode, " ", string(text))
	}
	if got := call(0, "POST", "/commit", ""); got != "404 no hour is decided yet\n" {
		t.Errorf("before anything is decided: %s", got)
	}
	for _, hour := range []string{"", " ", "a\nb", strings.Repeat("x", maxHourBytes+1)} {
		if got := call(1, "POST", "/attack", hour); !strings.HasPrefix(got, "400 ") {
			t.Errorf("an attack at %q: %s", hour, got)
		}
	}
	votes := ""
	for i := range Count {
		hour := []string{"midnight", "noon", "dawn"}[i]
		if got := call(i, "POST", "/attack", hour); got != "200 midnight\n" {
			t.Errorf("general %d is told %s", i+1, got)
		}
		if got := call(i, "GET", "/commit", ""); got != "200 midnight\n" {
			t.Errorf("general %d has %s", i+1, got)
		}
		if got := call(i, "GET", "/heartbeat", ""); !strings.HasPrefix(got, "200 general ") {
			t.Errorf("the heartbeat of general %d: %s", i+1, got)
		}
		votes += call(i, "GET", "/vote", "")
	}
	if strings.Count(votes, "200 no\n") != 1 || strings.Count(votes, "200 yes\n") != 2 {
		t.Errorf("votes: %q", votes)
	}
}

// An hour that is accepted fits into one line of the story, and is never taken for no hour.
func FuzzParseHour(f *testing.F) {
	for _, s := range []string{" dawn\n", "", " ", "a\nb"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		hour, err := ParseHour(s)
		if err == nil && (hour == "" || hour != strings.TrimSpace(hour) || strings.Contains(hour, "\n")) {
			t.Errorf("%q is the hour %q", s, hour)
		}
	})
}
