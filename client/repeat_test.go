package client_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// bubbleStart is the time at which a bubble of testing/synctest begins.
var bubbleStart = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

var everyMinute = client.Every(time.Minute)

func sleepToMinute(minute float64) {
	time.Sleep(time.Until(bubbleStart.Add(time.Duration(minute * float64(time.Minute)))))
}

type scheduleFunc func(time.Time) time.Time

func (f scheduleFunc) Next(after time.Time) time.Time { return f(after) }

// runLog records the times of runs, in minutes since bubbleStart.
type runLog struct {
	mu      sync.Mutex
	minutes []float64
}

func (l *runLog) do(_ context.Context, due time.Time, _ *client.Job) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.minutes = append(l.minutes, due.Sub(bubbleStart).Minutes())
	return nil
}

func (l *runLog) expect(t testing.TB, minutes ...float64) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Equal(l.minutes, minutes) {
		t.Errorf("the minutes %v ran, want %v", l.minutes, minutes)
	}
}

func TestRepeatAfterRunNowAndRestart(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		stop := r.startHost(0, everyMinute, runs.do, client.WorkOptions{})
		sleepToMinute(0.5)
		r.runNow(r.delayed()[0])
		sleepToMinute(0.6)
		runs.expect(r, 1)
		stop()
		r.startHost(0, everyMinute, runs.do, client.WorkOptions{})
		sleepToMinute(0.7)
		const name = "2000-01-01T00:02:00Z"
		next := r.delayed()
		if len(next) != 1 || next[0].Unique != name || string(next[0].Value) != `"`+name+`"` {
			r.Errorf("the delayed runs are %+v, want only %s", next, name)
		}
		sleepToMinute(3.5)
		runs.expect(r, 1, 2, 3)
	})
}

func TestRepeatWithAWrongClock(t *testing.T) {
	for _, skew := range []time.Duration{-5 * time.Millisecond, -20 * time.Second, 20 * time.Second} {
		t.Run(skew.String(), func(t *testing.T) {
			withRepeatRig(t, func(r *repeatRig) {
				var runs runLog
				sleepToMinute(0.5)
				r.startHost(skew, everyMinute, runs.do, client.WorkOptions{})
				sleepToMinute(4.1)
				runs.expect(r, 1, 2, 3, 4)
			})
		})
	}
}

func TestRepeatAfterAnEvent(t *testing.T) {
	for name, test := range map[string]struct {
		event func(*repeatRig)
		want  []float64
	}{
		"cancel": {func(r *repeatRig) { r.cancelRun(r.delayed()[0]) }, []float64{1, 3, 4, 5}},
		"cancel by name": {func(r *repeatRig) {
			_, err := r.admin.CancelUnique(r.Context(), runStack, r.delayed()[0].Unique,
				client.WriteOptions{})
			r.check(err)
		}, []float64{1, 2, 3, 4, 5}},
		"deleted stack": {(*repeatRig).deleteStack, []float64{1, 2, 3, 4, 5}},
		"outage": {func(r *repeatRig) {
			r.stopNode()
			sleepToMinute(4.2)
			r.startNode()
		}, []float64{1, 2, 5}},
	} {
		t.Run(name, func(t *testing.T) {
			withRepeatRig(t, func(r *repeatRig) {
				var runs runLog
				r.startHost(0, everyMinute, runs.do, client.WorkOptions{})
				sleepToMinute(1.5)
				test.event(r)
				sleepToMinute(5.5)
				runs.expect(r, test.want...)
			})
		})
	}
}

func TestRepeatAfterAChangeOfSchedule(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		stop := r.startHost(0, client.Every(3*time.Minute), runs.do, client.WorkOptions{})
		sleepToMinute(0.5)
		stop()
		r.startHost(0, client.Every(2*time.Minute), runs.do, client.WorkOptions{})
		sleepToMinute(9.5)
		runs.expect(r, 2, 3, 4, 6, 8)
	})
}

func TestRepeatAfterRestore(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		c := r.newClient(0)
		ctx, cancel := context.WithTimeout(r.Context(), 3*time.Minute)
		defer cancel()
		result := make(chan error, 1)
		go func() { result <- c.Repeat(ctx, runStack, everyMinute, runs.do, client.WorkOptions{}) }()
		sleepToMinute(0.5)
		backup := r.backUp()
		sleepToMinute(2.1)
		r.restore(backup)
		err := <-result
		if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != client.CodeOtherCluster {
			r.Fatalf("Repeat returned %v, want the code %s", err, client.CodeOtherCluster)
		}
		r.startHost(0, everyMinute, runs.do, client.WorkOptions{})
		sleepToMinute(4.5)
		runs.expect(r, 1, 2, 1, 3, 4)
	})
}

func TestRepeatStartsAtTheQuota(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		var isReady, isReported atomic.Bool
		free := r.fillQuota()
		r.startHost(0, everyMinute, runs.do, client.WorkOptions{
			OnReady: func() { isReady.Store(true) },
			OnError: func(err error) {
				isReported.Store(strings.Contains(err.Error(), "max_data_bytes"))
			},
		})
		time.Sleep(3 * time.Second)
		if !isReady.Load() || !isReported.Load() {
			r.Errorf("ready: %v, quota reported: %v", isReady.Load(), isReported.Load())
		}
		sleepToMinute(2.5)
		free()
		sleepToMinute(4.5)
		runs.expect(r, 3, 4)
	})
}

// A refused push is retried each second, and otherwise the next run is pushed once a minute.
func TestRepeatPacesItsPushes(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		free := r.fillQuota()
		r.startHost(0, client.Every(time.Hour), new(runLog).do, client.WorkOptions{})
		sleepToMinute(0.25)
		free()
		time.Sleep(3 * time.Second)
		if len(r.delayed()) != 1 {
			r.Error("3 s after the quota was freed, no run is enqueued")
		}
		sleepToMinute(1.5)
		r.deleteStack()
		sleepToMinute(2)
		if _, err := r.admin.Size(r.Context(), runStack, client.ReadOptions{}); err == nil {
			r.Error("the host has pushed twice within a minute")
		}
		sleepToMinute(2.5)
		if len(r.delayed()) != 1 {
			r.Error("the deleted run was not enqueued again")
		}
	})
}

// The only slot is busy, so no run pushes its successor.
func TestRepeatSkipsNoRunForALateTimer(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		do := func(ctx context.Context, due time.Time, j *client.Job) error {
			sleepToMinute(1.1)
			return runs.do(ctx, due, j)
		}
		sleepToMinute(59.5 / 60)
		r.startHost(0, client.Every(time.Second), do, client.WorkOptions{})
		sleepToMinute(62.5 / 60)
		r.skip(1500 * time.Millisecond)
		sleepToMinute(1.2)
		runs.mu.Lock()
		defer runs.mu.Unlock()
		for i, minute := range runs.minutes {
			if second := int(minute*60 + 0.5); second != 60+i || len(runs.minutes) < 10 {
				r.Fatalf("run %d of %d is due at second %d", i, len(runs.minutes), second)
			}
		}
	})
}

func TestRepeatEndsWhenItCannotEnqueue(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		transport := r.newHTTP().Transport
		c, err := client.New(client.Options{
			Endpoints: []string{rigAddress}, Fixed: true,
			HTTP: &http.Client{Transport: transportFunc(func(q *http.Request) (*http.Response, error) {
				if strings.HasSuffix(q.URL.Path, "/push") {
					return problem(http.StatusForbidden, "forbidden"), nil
				}
				return transport.RoundTrip(q)
			})},
		})
		r.check(err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		err = c.Repeat(ctx, runStack, everyMinute, new(runLog).do, client.WorkOptions{})
		if !errors.Is(err, client.ErrForbidden) {
			r.Errorf("Repeat returned %v", err)
		}
	})
}

func TestRepeatEndsAtTheZeroTimeAndPassesUTC(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		twice := scheduleFunc(func(after time.Time) time.Time {
			if after.Location() != time.UTC {
				r.Errorf("Next got %v", after)
			}
			if after.Minute() >= 2 {
				return time.Time{}
			}
			return everyMinute.Next(after).In(time.FixedZone("schedule", -3600))
		})
		ctx, cancel := context.WithTimeout(r.Context(), 3*time.Minute)
		defer cancel()
		for range 2 { // the second call begins after the end
			r.check(r.admin.Repeat(ctx, runStack, twice, runs.do, client.WorkOptions{}))
			r.check(ctx.Err())
			runs.expect(r, 1, 2)
		}
	})
}

func TestRepeatRefusesInvalidSchedules(t *testing.T) {
	shift := func(d, unit time.Duration) scheduleFunc {
		return func(after time.Time) time.Time { return after.Add(d).Truncate(unit) }
	}
	withRepeatRig(t, func(r *repeatRig) {
		ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
		defer cancel()
		for i, test := range []struct {
			schedule client.Schedule
			want     string
		}{
			{nil, "needs a schedule"},
			{client.Every(999 * time.Millisecond), "at least 1s"},
			{client.Every(-time.Hour), "at least 1s"},
			{client.Daily(24, 0, time.UTC), "0:00 to 23:59"},
			{client.Daily(-1, 0, time.UTC), "0:00 to 23:59"},
			{client.Daily(0, 60, time.UTC), "0:00 to 23:59"},
			{client.Daily(0, -1, time.UTC), "0:00 to 23:59"},
			{client.Daily(0, 0, nil), "zone of Daily is nil"},
			{scheduleFunc(client.Every(0).Next), "does not advance"},
			{shift(-time.Hour, 0), "does not advance"},
			{shift(time.Hour, 0), "@every"},
			{shift(2*time.Second, time.Second), "@every"},
		} {
			o := client.WorkOptions{OnReady: func() { r.Errorf("schedule %d became ready", i) }}
			err := r.admin.Repeat(ctx, runStack, test.schedule, new(runLog).do, o)
			if !errors.Is(err, client.ErrNotApplied) || !strings.Contains(err.Error(), test.want) {
				r.Errorf("schedule %d: got %v, want ErrNotApplied with %q", i, err, test.want)
			}
		}
		_, err := r.admin.Size(ctx, runStack, client.ReadOptions{})
		if !errors.Is(err, client.ErrNoSuchStack) {
			r.Errorf("got %v, want no stack", err)
		}
	})
}

// When the clocks change by half an hour, cron gives a time that it lacks when it is asked later.
func TestRepeatOutlivesOneOddTime(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		odd := scheduleFunc(func(after time.Time) time.Time {
			if after.Minute() == 1 && after.Second() >= 30 {
				after = after.Add(time.Minute)
			}
			return everyMinute.Next(after)
		})
		ctx, cancel := context.WithTimeout(r.Context(), 200*time.Second)
		defer cancel()
		r.check(r.admin.Repeat(ctx, runStack, odd, runs.do, client.WorkOptions{}))
		runs.expect(r, 1, 2, 3)
	})
}

func TestRepeatIgnoresUntilEmpty(t *testing.T) {
	withRepeatRig(t, func(r *repeatRig) {
		var runs runLog
		ctx, cancel := context.WithTimeout(r.Context(), 70*time.Second)
		defer cancel()
		o := client.WorkOptions{UntilEmpty: true, OnReady: func() {
			_, err := r.admin.DeleteStack(ctx, runStack, client.WriteOptions{})
			r.check(err)
		}}
		r.check(r.admin.Repeat(ctx, runStack, everyMinute, runs.do, o))
		runs.expect(r, 1)
	})
}
