package client_test

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// The model tests run Work and Lock against the real store in virtual time, over links that drop,
// delay and cut. A ledger follows what the store has applied, and judges the client by that. A seed
// fixes the options and the faults, but not the order of goroutines.

var (
	firstModelSeed = flag.Uint64("model.seed", 0, "the first seed of the model tests")
	modelSeeds     = flag.Uint64("model.seeds", 0, "how many seeds each model test runs; 0 for a few")
)

// trial is one seed of a model test.
type trial struct {
	*storeRig
	began     time.Time
	transport *http.Transport // to the store, without faults
	direct    *client.Client  // over transport
	links     sync.WaitGroup  // requests that the links still carry

	mu      sync.Mutex // also guards the links and the ledger
	random  *rand.Rand
	history []string
	broken  map[string]bool
}

// runTrials runs a test for each seed that the flags select, or else for the first seeds. A
// quick run, or one with the race detector, takes a fifth of those. It prints the history of a seed
// that fails.
func runTrials(t *testing.T, seeds uint64, test func(*trial)) {
	t.Parallel()
	count := slow.Rounds(seeds/5, seeds)
	if slow.RaceEnabled {
		count = seeds / 5
	}
	if *modelSeeds > 0 {
		count = *modelSeeds
	}
	for seed := *firstModelSeed; seed < *firstModelSeed+count; seed++ {
		command := fmt.Sprintf("go test ./client -run %s -model.seed %d -model.seeds 1", t.Name(), seed)
		t.Run(fmt.Sprint("seed", seed), func(one *testing.T) {
			withTrial(one, seed, func(m *trial) {
				if t.Failed() { // further histories would only bury the first
					return
				}
				m.Cleanup(func() {
					if m.Failed() {
						m.Logf("To repeat it: %s", command)
					}
				})
				test(m)
			})
		})
	}
}

func withTrial(t *testing.T, seed uint64, test func(*trial)) {
	withStoreRig(t, func(r *storeRig) {
		m := &trial{storeRig: r, random: rand.New(rand.NewPCG(seed, 0)), broken: map[string]bool{}}
		m.transport = r.newHTTP().Transport.(*http.Transport)
		m.transport.MaxIdleConnsPerHost = 100
		m.direct = m.clientOver(m.transport, rigAddress)
		m.began = time.Now()
		defer m.printFailure()
		test(m)
		m.links.Wait()
	})
}

func (m *trial) printFailure() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Failed() {
		m.Logf("The history:\n%s", strings.Join(m.history, "\n"))
	}
}

func (m *trial) clientOver(transport http.RoundTripper, endpoints ...string) *client.Client {
	c, err := client.New(client.Options{
		Endpoints: endpoints, Fixed: true, HTTP: &http.Client{Transport: transport},
	})
	m.check(err)
	m.Cleanup(c.Close)
	return c
}

// transact executes steps at the store. Any goroutine may call it.
func (m *trial) transact(steps ...client.Fields) {
	m.Helper()
	_, err := m.direct.Txn(m.Context(), client.Txn{Then: steps}, client.WriteOptions{})
	if err != nil {
		m.Error(err)
	}
}

// elapsed returns the time since the trial began, in which all plans and ledgers count.
func (m *trial) elapsed() time.Duration { return time.Since(m.began) }

func (m *trial) locked(do func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	do()
}

// record adds an event to the history. The caller holds mu.
func (m *trial) record(format string, arguments ...any) {
	event := fmt.Sprintf(format, arguments...)
	m.history = append(m.history, fmt.Sprintf("%9.4f s  %s", m.elapsed().Seconds(), event))
}

// require fails the test if a property does not hold, once for each property. The caller holds mu.
func (m *trial) require(holds bool, property string) {
	if holds || m.broken[property] {
		return
	}
	m.broken[property] = true
	m.record("BROKEN: %s", property)
	m.Errorf("At %v, this does not hold: %s.", m.elapsed(), property)
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// upTo returns a duration below a limit, in whole milliseconds.
func upTo(r *rand.Rand, limit time.Duration) time.Duration {
	return time.Duration(r.Int64N(int64(limit))).Truncate(time.Millisecond)
}

// sleepOrEnd returns after d, or with an error as soon as ctx ends.
func sleepOrEnd(ctx context.Context, d time.Duration) error {
	ctxtime.Sleep(ctx, d)
	return ctx.Err()
}
