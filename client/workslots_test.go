package client

import (
	"cmp"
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

// slotTrial is a worker with one slot and two jobs.
type slotTrial struct {
	job, result   time.Duration // that each job takes, and the result of the first
	err           error         // of each job
	stopsAfter    time.Duration
	maxDeliveries int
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
		case strings.Contains(string(body), `"lease":1`):
			time.Sleep(s.result)
		case strings.Contains(string(body), `"count":false`):
			record("return 2")
		}
		return told(200, `{}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		began = time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), cmp.Or(s.stopsAfter, 9*time.Second))
		defer cancel()
		err := c.Work(ctx, []string{"jobs"}, func(_ context.Context, j *Job) error {
			record(fmt.Sprint("start ", j.ID))
			time.Sleep(s.job)
			return s.err
		}, WorkOptions{MaxDeliveries: s.maxDeliveries, OnError: func(error) {}})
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
	const s, soon = time.Second, 300 * time.Millisecond
	for trial, want := range map[slotTrial]string{
		{job: s, result: soon}:                        "reserve 2:1s start 2:1.3s",
		{job: 0, result: soon}:                        "reserve 2:0s start 2:0s",
		{job: s, result: soon, err: errors.New("no")}: "reserve 2:1.3s start 2:1.3s",
		{job: s, result: soon, maxDeliveries: 1}:      "reserve 2:1.3s start 2:1.3s",
		{job: s, result: 5 * s}:                       "reserve 2:1s return 2:1.5s",
		{job: s, result: 5 * s, stopsAfter: s + soon}: "reserve 2:1s return 2:1.3s",
	} {
		if got := fmt.Sprint(trial.run(t)); got != "map["+want+"]" {
			t.Errorf("%+v: got %s, want %s", trial, got, want)
		}
	}
}

// Before cluster version 6 a job has no ID, and the worker moves it to the dead letters itself.
func TestWorkKeepsItsSlotAfterAMove(t *testing.T) {
	node := met(healthyNode, func(*http.Request) *http.Response {
		return told(200, `{"items":[{"stack":"jobs","lease":1}]}`)
	})
	inVirtualTime(t, hosts{"a:1": node}, onlyA, func(t *testing.T, c *Client) {
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		runs := 0
		err := c.Work(ctx, []string{"jobs"}, func(context.Context, *Job) error {
			runs++
			time.Sleep(time.Second)
			return GiveUp(nil)
		}, WorkOptions{OnError: func(error) {}})
		if err != nil || runs != 3 {
			t.Errorf("%d jobs have run: %v", runs, err)
		}
	})
}
