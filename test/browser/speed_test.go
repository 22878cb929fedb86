package browser

import (
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/log"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
)

// How long it takes from what a node does until it is seen.
func BenchmarkEventToPicture(b *testing.B) {
	p := open(b, cluster(b, 3), 1280, 800)
	p.whole()
	p.run(`took = [];
	{
		const r = drystone.recording, add = r.add;
		let waiting = [], drawn = []; // drawn by the last frame: it is seen when the next one begins
		r.add = (e) => { add.call(r, e); waiting.push(e.at); };
		const frame = () => {
			const now = Date.now(), { at } = drystone.scene;
			took.push(...drawn.map((e) => now - e));
			drawn = waiting.filter((e) => e <= at);
			waiting = waiting.filter((e) => e > at);
			requestAnimationFrame(frame);
		};
		requestAnimationFrame(frame);
	}`)
	for b.Loop() {
		p.run(`drystone.source.call("POST", "v1/stacks/s/push", "x")`)
	}
	p.wait("events", "took.length > 100")
	took := value[[]float64](p, "took")
	slices.Sort(took)
	b.ReportMetric(took[len(took)/2], "p50-ms")
	b.ReportMetric(took[len(took)*95/100], "p95-ms")
}

// What an open page costs those who write: rounds with it and without it take turns. The browser
// needs a processor of its own; "events" has what a page costs the nodes, if it runs elsewhere.
func BenchmarkWrites(b *testing.B) {
	b.Run("page", func(b *testing.B) {
		url := cluster(b, 3)
		p := open(b, url, 1280, 800)
		for _, watches := range []cdp.Command[cdp.Empty, cdp.Empty]{network.Disable, log.Disable} {
			if _, err := chromedp.Call(p.ctx, watches, cdp.Empty{}); err != nil { // users' are not watched
				b.Fatal(err)
			}
		}
		beside(b, url, func() (end func()) {
			p.do(chromedp.Navigate(url))
			p.whole()
			return func() { p.do(chromedp.Navigate("about:blank")) }
		})
	})
	b.Run("events", func(b *testing.B) {
		url := cluster(b, 3)
		beside(b, url, func() (end func()) {
			r, err := http.Get(url + "v1/events")
			if err != nil {
				b.Fatal(err)
			}
			go io.Copy(io.Discard, r.Body) // until it is closed
			return func() { r.Body.Close() }
		})
	})
}

// beside compares how fast writers are between begin and its end with how fast they are otherwise.
func beside(b *testing.B, url string, begin func() (end func())) {
	c := connect(b, url)
	var with, without, ratios []float64
	for b.Loop() {
		end := begin()
		with = append(with, writes(b, c))
		end()
		without = append(without, writes(b, c))
		ratios = append(ratios, with[len(with)-1]/without[len(without)-1])
	}
	b.ReportMetric(median(with), "writes/s-with")
	b.ReportMetric(median(without), "writes/s-without")
	b.ReportMetric(median(ratios), "ratio")
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}

// whole waits until the page has all of the past that it shows.
func (p *tab) whole() {
	p.Helper()
	p.wait("past", "drystone.source.past?.readyState === EventSource.CLOSED")
}

// writes returns how many pushes a second several writers get done in a round.
func writes(b *testing.B, c *client.Client) float64 {
	const writers, round = 16, time.Second
	time.Sleep(round) // a page that was just opened or closed is busy with that
	ctx, cancel := context.WithTimeout(b.Context(), round)
	defer cancel()
	var done atomic.Int64
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			for ctx.Err() == nil {
				_, err := c.Push(ctx, "s", [][]byte{[]byte("x")}, client.PushOptions{})
				if err == nil {
					done.Add(1)
				} else if !errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return float64(done.Load()) / round.Seconds()
}
