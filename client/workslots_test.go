package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
)

// slotTrial is a worker with one slot and two jobs. The result of the first job takes 5 s.
type slotTrial struct {
	takes       time.Duration // each job
	err         error         // of each job
	stopsAfter  time.Duration
	losesLeases bool
}

// run returns when each event first happened.
func (s slotTrial) run(t *testing.T) map[string]time.Duration {
	var mu sync.Mutex
	var began time.Time
	events := map[string]time.Duration{}
	record := func(event string) (isFirst bool) {
		mu.Lock()
		defer mu.Unlock()
		if _, isKnown := events[event]; isKnown {
			return false
		}
		events[event] = time.Since(began)
		return true
	}
	node := met(healthyNode, func(r *http.Request) *http.Response {
		body, _ := io.ReadAll(r.Body)
		switch {
		case r.URL.Path == "/v1/reserve":
			for _, id := range []string{"1", "2"} {
				if record("reserve " + id) {
					return told(200, `{"items":[{"stack":"jobs","lease":`+id+`,"job":`+id+`}]}`)
				}
			}
			return nil
		case strings.HasSuffix(r.URL.Path, "/extend"):
			record("extend")
			if s.losesLeases {
				return told(409, `{"code":"lease_lost","status":409,"outcome":"applied"}`)
			}
		case strings.Contains(string(body), `"lease":1`):
			time.Sleep(5 * time.Second)
		case strings.Contains(string(body), `"count":false`):
			record("return 2")
		}
		return told(200, `{}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		began = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), s.stopsAfter)
		defer cancel()
		err := c.Work(ctx, []string{"jobs"}, func(_ context.Context, j *Job) error {
			record(fmt.Sprint("start ", j.ID))
			time.Sleep(s.takes)
			return s.err
		}, WorkOptions{Lease: 8 * time.Second, StopTimeout: time.Minute, OnError: func(error) {}})
		if err != nil {
			t.Error(err)
		}
		time.Sleep(time.Minute) // for hedges that still sleep
	})
	delete(events, "reserve 1")
	delete(events, "start 1")
	return events
}

func TestWorkPassesASlotOnInTwoSteps(t *testing.T) {
	const s = time.Second
	for trial, want := range map[slotTrial]string{
		{takes: s, stopsAfter: 9 * s}:                        "extend:3s reserve 2:1s start 2:6s",
		{takes: 0, stopsAfter: 9 * s}:                        "reserve 2:0s start 2:0s",
		{takes: s, stopsAfter: 9 * s, err: errors.New("no")}: "reserve 2:6s start 2:6s",
		{takes: s, stopsAfter: 2 * s}:                        "reserve 2:1s return 2:6s",
		{takes: s, stopsAfter: 9 * s, losesLeases: true}:     "extend:3s reserve 2:1s return 2:6s",
	} {
		if got := fmt.Sprint(trial.run(t)); got != "map["+want+"]" {
			t.Errorf("%+v: got %s, want %s", trial, got, want)
		}
	}
}
