package generals

import (
	"context"
	"strings"
	"testing"
	"time"
)

// A run that loses most messages reports, beside its story, that it is still trying.
func TestSlownessIsReported(t *testing.T) {
	for _, c := range []struct {
		name    string
		loss    float64
		reports int
	}{{"most are lost", 0.99, 2}, {"ordinary loss", 0.3, 0}, {"all are lost", 1, 0}} {
		runInBubble(t, c.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 29*time.Second)
			defer cancel()
			var story, progress reader
			_, err := Run(ctx, Options{
				Loss: c.loss, Delay: 200 * time.Millisecond, Hours: hours, Story: &story,
				Progress: &progress, network: pipes(),
			})
			if err != nil && ctx.Err() == nil {
				t.Fatal(err)
			}
			if strings.Count(progress.String(), "Still trying") != c.reports ||
				strings.Count(progress.String(), "It is slow because") != min(c.reports, 1) {
				t.Errorf("want %d reports and at most one explanation, got:\n%s", c.reports, &progress)
			}
			if strings.Contains(story.String(), "Still trying") {
				t.Errorf("the story has a report:\n%s", &story)
			}
		})
	}
}

func TestSlownessIsWorkedOut(t *testing.T) {
	got := formatSlowness(&Options{Loss: 0.7, Delay: 200 * time.Millisecond})
	for _, want := range []string{"0.3^5", "once in 412 heartbeats", "every 68 ms", "about 28 s"} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
}
