package e2e

import (
	"fmt"
	"os/exec"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// Pushers push unique values to the stack "secure". If a push returns an error, the test fails.
type Pushers struct {
	t       *testing.T
	stopped atomic.Bool
	running sync.WaitGroup
	counts  []*atomic.Int64 // the number of acknowledged values, by pusher
}

// Add starts a goroutine that calls push with one new value after another.
func (p *Pushers) Add(push func(value string) error) {
	id, count := len(p.counts), new(atomic.Int64)
	p.counts = append(p.counts, count)
	p.running.Go(func() {
		for !p.stopped.Load() {
			if err := push(fmt.Sprint(id, "-", count.Load())); err != nil {
				p.t.Errorf("pusher %d: %v", id, err)
				return
			}
			count.Add(1)
		}
	})
}

// AddClient adds a pusher that uses the Go client.
func (p *Pushers) AddClient(c *client.Client) {
	p.Add(func(value string) error {
		_, err := PushValue(c, "secure", value, client.WriteOptions{})
		return err
	})
}

// AddCommand adds a pusher that runs `drystone push` with the given flags for each value.
func (p *Pushers) AddCommand(flags ...string) {
	binary := proc.Binary(p.t)
	p.Add(func(value string) error {
		args := append([]string{"push", "secure", value, "--timeout", "1m"}, flags...)
		if out, err := exec.Command(binary, args...).CombinedOutput(); err != nil {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}

// AwaitProgress waits until each pusher has some more acknowledged values.
func (p *Pushers) AwaitProgress() {
	for _, count := range p.counts {
		goal := count.Load() + 3
		poll.Eventually(p.t, "more pushes", func() bool { return count.Load() >= goal || p.t.Failed() })
	}
}

// Stop stops the pushers, and waits for their last pushes.
func (p *Pushers) Stop() {
	p.stopped.Store(true)
	p.running.Wait()
}

// Check stops the pushers, and checks that the stack has each of their values once, and no other.
func (p *Pushers) Check(c *client.Client) {
	p.AwaitProgress()
	p.Stop()
	found, want := map[string]int{}, 0
	for offset := uint64(0); ; {
		page, err := c.Items(p.t.Context(), "secure", offset, 1000, client.ReadOptions{})
		if err != nil {
			p.t.Fatal(err)
		}
		if len(page.Values) == 0 {
			break
		}
		for _, value := range page.Values {
			found[string(value)]++
			offset++
		}
	}
	for id, count := range p.counts {
		for i := range count.Load() {
			want++
			if found[fmt.Sprint(id, "-", i)] != 1 {
				p.t.Errorf("%d-%d is on the stack %d times", id, i, found[fmt.Sprint(id, "-", i)])
			}
		}
	}
	if len(found) != want {
		p.t.Errorf("%d values were pushed, and the stack has %d", want, len(found))
	}
	p.t.Logf("%d pushes", want)
}

// NewPushers returns an empty set of pushers, which stop when the test ends.
func NewPushers(t *testing.T) *Pushers {
	p := &Pushers{t: t}
	t.Cleanup(p.Stop)
	return p
}
