// Command cron is a replicated scheduler. Each due time of a job is claimed once, whichever leader
// dies. The leader posts it to the URL in the environment variable RECEIVER_URL.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"os"
	"time"

	"github.com/drystone-store/drystone"
)

// Job is something to do periodically.
type Job struct {
	Name  string
	Every time.Duration
}

// Run is one due time of a job. Job and Due identify it, so a receiver can deduplicate.
type Run struct {
	Job       string
	Due       time.Time
	ClaimedBy uint64 // the fencing token of the leader that has claimed it
}

// Schedule is the state.
type Schedule struct {
	Every   drystone.Map[string, time.Duration] // each job's period, by name
	Next    drystone.Map[slot, bool]            // the next run of each job
	Now     time.Time                           // when the timer last ran
	Claimed *Run                                // the run that is being delivered, if any
	Token   uint64                              // the highest fencing token that Claim has received
}

// Add adds a job, which is first due after one period.
func (s *Schedule) Add(ctx *drystone.Context, job Job) (drystone.None, error) {
	if _, exists := s.Every.Get(job.Name); exists || job.Every < 10*time.Millisecond {
		return nil, errors.New("a job needs a new name, and a period of at least 10ms")
	}
	s.Every.Set(job.Name, job.Every)
	s.Next.Set(slot{ctx.Now.Add(job.Every), job.Name}, true)
	return nil, nil
}

// slot is the key of a job's next run in Schedule.Next. It orders the runs by their due times.
type slot struct {
	Due time.Time
	Job string
}

// tick is the timer. It wakes a waiting Claim when the first run is due.
func (s *Schedule) tick(ctx *drystone.Context) time.Duration {
	s.Now = ctx.Now
	for next := range s.Next.All() {
		return max(0, next.Due.Sub(s.Now))
	}
	return 0
}

// hasRun reports whether Claim can return a run.
func (s *Schedule) hasRun(uint64) bool {
	for next := range s.Next.All() {
		return s.Claimed != nil || !next.Due.After(s.Now)
	}
	return false
}

// Claim returns the run that an earlier call has left unfinished, or else claims the first due one.
func (s *Schedule) Claim(_ *drystone.Context, token uint64) (Run, error) {
	if token < s.Token {
		return Run{}, errors.New("a later leader has taken over")
	}
	s.Token = token
	for next := range s.Next.All() {
		if s.Claimed != nil {
			break
		}
		every, _ := s.Every.Get(next.Job)
		s.Next.Delete(next)
		s.Next.Set(slot{next.Due.Add(every), next.Job}, true)
		s.Claimed = &Run{next.Job, next.Due, token}
	}
	return *s.Claimed, nil
}

// Finish records that a run was delivered.
func (s *Schedule) Finish(_ *drystone.Context, run Run) (drystone.None, error) {
	if s.Claimed == nil || s.Claimed.Job != run.Job || !s.Claimed.Due.Equal(run.Due) {
		return nil, errors.New("this run is not being delivered")
	}
	s.Claimed = nil
	return nil, nil
}

var (
	app    = drystone.New[Schedule]("cron")
	add    = drystone.Write(app, "add", (*Schedule).Add)
	claim  = drystone.WriteWhen(app, "claim", (*Schedule).hasRun, (*Schedule).Claim)
	finish = drystone.Write(app, "finish", (*Schedule).Finish).Frees()
)

func init() {
	app.Timer((*Schedule).tick)
	app.Go(func(ctx context.Context, node *drystone.Node) error {
		return node.Lead(ctx, func(ctx context.Context, token uint64) error {
			deliver(ctx, node, token)
			return nil
		})
	})
}

func main() { app.Main() }

// deliver posts the runs, one after the other, for as long as this node leads.
func deliver(ctx context.Context, node *drystone.Node, token uint64) {
	for ctx.Err() == nil {
		run, err := claim.Call(ctx, node, token)
		if err == nil {
			err = post(ctx, run, token)
		}
		if err == nil {
			_, err = finish.Call(ctx, node, run)
		}
		if err != nil && ctx.Err() == nil && !errors.Is(err, drystone.ErrNotReady) {
			log.Print("retrying: ", err)
			time.Sleep(200 * time.Millisecond)
		}
	}
}

// post sends a run. The receiver must refuse a token below the highest that it has seen, because a
// leader that was paused may still send after its successor has.
func post(ctx context.Context, run Run, token uint64) error {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	body, _ := json.Marshal(run) // cannot fail
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, os.Getenv("RECEIVER_URL"),
		bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Fencing-Token", fmt.Sprint(token))
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	if response.Body.Close(); response.StatusCode >= 300 {
		return fmt.Errorf("the receiver responds with %s", response.Status)
	}
	return nil
}
