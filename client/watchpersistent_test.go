package client

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// untilChange returns the first change that a watch yields, or its error.
func untilChange(ctx context.Context, c *Client, o WatchOptions) (Event, error) {
	for e, err := range c.Watch(ctx, o) {
		if err != nil || e.ID != "" && e.Type != EventListed {
			return e, err
		}
	}
	return Event{}, errors.New("the watch has ended without an error")
}

// freezesStream accepts a watch, and sends nothing more.
func freezesStream(w http.ResponseWriter, r *http.Request) bool {
	sendLines(w, r, ":\n\n")
	return hangs(w, r)
}

func TestWatchOptionsAreChecked(t *testing.T) {
	watchNodes(t, []watchedNode{{"c", false, sendsPut("a")}},
		func(ctx context.Context, t *testing.T, c *Client) {
			for _, o := range []WatchOptions{
				{Key: "a", Prefix: "a"}, {Persistent: true, After: "1"},
				{MaxSilence: -1}, {MaxSilence: time.Second - 1},
			} {
				if _, err := untilChange(ctx, c, o); !errors.Is(err, &Error{Code: codeBadRequest}) {
					t.Errorf("%+v gets %v", o, err)
				}
			}
		})
}

func TestWatchQuery(t *testing.T) {
	for want, o := range map[string]WatchOptions{
		"heartbeat=10s&prefix=&from=10":   {},
		"heartbeat=10s&prefix=a&from=10":  {Prefix: "a", MaxSilence: time.Hour},
		"heartbeat=250ms&key=a&from=10":   {Key: "a", MaxSilence: time.Second},
		"heartbeat=1.25s&key=%26&from=10": {Key: "&", MaxSilence: 5*time.Second + 4, List: true},
	} {
		stream := func(w http.ResponseWriter, r *http.Request) bool {
			return sendsPut(r.URL.RawQuery)(w, r)
		}
		watchNodes(t, []watchedNode{{"c", false, stream}},
			func(ctx context.Context, t *testing.T, c *Client) {
				if e, err := untilChange(ctx, c, o); e.Key != want {
					t.Errorf("%+v sends %q, with %v", o, e.Key, err)
				}
			})
	}
}

func TestWatchLeavesFrozenNodeAfterMaxSilence(t *testing.T) {
	nodes := []watchedNode{{"c", false, freezesStream}, {"c", false, sendsPut("own")}}
	for _, o := range []WatchOptions{
		{}, {MaxSilence: 2 * time.Second}, {MaxSilence: 3 * time.Minute},
		{MaxSilence: 2 * time.Second, Persistent: true},
	} {
		watchNodes(t, nodes, func(ctx context.Context, t *testing.T, c *Client) {
			var reports []error
			o.OnError = func(err error) { reports = append(reports, err) }
			began := time.Now()
			e, err := untilChange(ctx, c, o)
			if took := time.Since(began); e.Key != "own" || took.Truncate(time.Second) != o.silence() {
				t.Errorf("with %+v, the watch yields %q and %v after %v", o, e.Key, err, took)
			}
			if (len(reports) == 1) != o.Persistent {
				t.Errorf("with %+v, the reports are %v", o, reports)
			}
		})
	}
}

// A node that is still sending a large value is not silent.
func TestWatchAwaitsSlowValue(t *testing.T) {
	trickle := func(w http.ResponseWriter, r *http.Request) bool {
		for _, b := range putEvent(10, "own", "value") {
			sendLines(w, r, string(b))
			ctxtime.Sleep(r.Context(), 500*time.Millisecond)
		}
		return true
	}
	watchNodes(t, []watchedNode{{"c", false, trickle}},
		func(ctx context.Context, t *testing.T, c *Client) {
			if e, err := untilChange(ctx, c, WatchOptions{MaxSilence: time.Second}); e.Key != "own" {
				t.Errorf("the watch yields %q and %v", e.Key, err)
			}
		})
}

// A node serves a watch, and fails for five minutes from the first second on.
func TestWatchPersistentFailures(t *testing.T) {
	revoked := fails(401, "unauthenticated", OutcomeNotApplied)
	for name, test := range map[string]struct {
		fault       step
		isOfStreams bool   // reads still succeed
		cluster     string // of the node from then on
		want        error  // nil: the watch continues
	}{
		"no leader":        {fails(503, codeNoLeader, OutcomeNotApplied), false, "c", nil},
		"overload":         {fails(429, codeOverload, OutcomeNotApplied), false, "c", nil},
		"internal error":   {fails(500, "internal", OutcomeNotApplied), true, "c", nil},
		"frozen":           {hangs, false, "c", nil},
		"down":             {breaks, false, "c", nil},
		"proxy":            {page(404, "not found"), false, "c", nil},
		"proxy refuses":    {page(404, "not found"), true, "c", nil},
		"proxy buffers":    {freezesStream, true, "c", nil},
		"revoked token":    {revoked, false, "c", ErrUnauthenticated},
		"forbidden":        {fails(403, "forbidden", OutcomeNotApplied), true, "c", ErrForbidden},
		"restored cluster": {sendsPut("foreign"), true, "restored", &Error{Code: CodeOtherCluster}},
	} {
		t.Run(name, func(t *testing.T) {
			overPipes(t, func(t *testing.T) {
				began := time.Now()
				healthy := watchedNode{"c", false, sendsPut("own")}.start(t)
				var n *node
				n = newNode(t, func(w http.ResponseWriter, r *http.Request) bool {
					isStream, elapsed := r.URL.Path == "/v1/watch", time.Since(began)
					switch {
					case elapsed < time.Second && isStream:
						sendLines(w, r, ":\n\n")
						time.Sleep(time.Second)
						n.member(test.cluster, 1, 1)
					case elapsed < time.Second || elapsed > 5*time.Minute || test.isOfStreams && !isStream:
						healthy.ServeHTTP(w, r)
					default:
						return test.fault(w, r)
					}
					return true
				})
				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				var reports atomic.Int64
				o := WatchOptions{Persistent: true, OnError: func(error) { reports.Add(1) }}
				e, err := untilChange(ctx, newClient(t, DefaultTimeout, n.URL), o)
				hasContinued := e.Key == "own" && reports.Load() > 0
				if !errors.Is(err, test.want) || test.want == nil && !hasContinued {
					t.Errorf("after %d reports, the watch yields %q and %v", reports.Load(), e.Key, err)
				}
			})
		})
	}
}

// By default an outage is logged every ten seconds, until the context ends the watch.
func TestWatchPersistentLogs(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		var logged strings.Builder
		c := newClient(t, time.Second, nowhere(t))
		c.logger = slog.New(slog.NewTextHandler(&logged, nil))
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Minute, cancel)
		_, err := untilChange(ctx, c, WatchOptions{Key: "config/app", Persistent: true})
		lines := strings.Count(logged.String(), "watch=config/app")
		if !errors.Is(err, context.Canceled) || !slices.Contains([]int{5, 6}, lines) {
			t.Errorf("the watch ends with %v, and has logged:\n%s", err, &logged)
		}
	})
}
