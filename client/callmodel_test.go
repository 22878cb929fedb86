package client_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
)

// Several clients read and write through endpoints that have outages. Their callers cancel, time
// out, retry and resolve unknown outcomes. The properties are the texts passed to require, in
// callmodelchecks_test.go.
func TestCallModel(t *testing.T) {
	runTrials(t, 60, runCallTrial)
}

const (
	clientsPerTrial     = 4
	operationsPerClient = 6
	largeValueBytes     = 24 << 10 // The client treats such a request as large.
	popItems            = 3
	longestWait         = 5 * time.Second
	// fenceTime is how long a cancelled call may take to fence its waiting write.
	fenceTime = 2 * time.Second
)

type (
	// operationKind is what an operation does.
	operationKind string
	// identity is how the cluster recognizes the copies of a write.
	identity string
	// followUp is what the caller does after the operation's first call.
	followUp string
)

const (
	pushes operationKind = "push"
	pops   operationKind = "pop" // It waits for its item.
	reads  operationKind = "read"

	generatedKey identity = "generated key"
	ownKey       identity = "own key"
	inSession    identity = "session"
	noKey        identity = "no key"

	retries          followUp = "retries"
	retriesAtExpiry  followUp = "retries just before the key expires"
	retriesTooLate   followUp = "retries after the retention"
	settles          followUp = "settles"
	settlesAtExpiry  followUp = "settles just before the key expires"
	fencesAndRetries followUp = "fences, and then retries"
	forgets          followUp = "forgets the reply"
)

// clientPlan and operationPlan are what a seed chooses.
type clientPlan struct {
	Timeout  time.Duration
	Latency  []time.Duration // of each endpoint
	Outages  []outage        // of each endpoint
	IsTraced bool
	IsWarm   bool // a call has found the first endpoint before the operations begin
}

type operationPlan struct {
	Kind                  operationKind
	Identity              identity
	FollowUp              followUp
	ValueBytes            int
	Begin, Wait, ItemsAt  time.Duration
	Deadline, CancelAfter time.Duration // of the first call; 0 for none
}

func drawClientPlan(r *rand.Rand, retention time.Duration) clientPlan {
	const s, ms = time.Second, time.Millisecond
	p := clientPlan{Timeout: oneOf(r, 2*s, 10*s, 10*s, 30*s), IsTraced: r.IntN(2) == 0}
	// The manual asks for a retention above the timeout. The client copes with one above its half.
	p.Timeout = min(p.Timeout, 2*(retention-longestWait-s))
	p.IsWarm = r.IntN(4) > 0
	faults := slices.Concat(commonFaults, routeFaults)
	endpoints := oneOf(r, 1, 2, 3, 3)
	healthy := r.IntN(2 * endpoints) // the position of an endpoint without a fault, if it exists
	shared := oneOf(r, faults...)
	for i := range endpoints {
		o := outage{Fault: oneOf(r, shared, oneOf(r, faults...)), Percent: oneOf(r, 50, 100, 100)}
		o.From = s + oneOf(r, 0, 0, upTo(r, p.Timeout))
		o.Until = o.From + p.Timeout*oneOf[time.Duration](r, 2, 8, 15, 60, 60)/10
		if i == healthy {
			o = outage{}
		}
		p.Outages = append(p.Outages, o)
		p.Latency = append(p.Latency, oneOf(r, ms, ms, 20*ms))
	}
	return p
}

func drawOperationPlan(r *rand.Rand, timeout time.Duration) operationPlan {
	p := operationPlan{
		Kind:     oneOf(r, pushes, pushes, pushes, pushes, pops, reads),
		Identity: oneOf(r, generatedKey, generatedKey, ownKey, ownKey, inSession, noKey),
		FollowUp: oneOf(r, retries, retries, retriesAtExpiry, retriesTooLate, settles, settlesAtExpiry,
			fencesAndRetries, forgets),
		ValueBytes: oneOf(r, 10, 10, 10, largeValueBytes),
		Begin:      time.Second + upTo(r, 2*timeout) + 300*time.Microsecond,
	}
	switch r.IntN(6) {
	case 0:
		p.Deadline = time.Millisecond + upTo(r, timeout)
	case 1:
		p.CancelAfter = time.Millisecond + oneOf(r, upTo(r, 50*time.Millisecond), upTo(r, timeout))
	}
	if p.Kind == pops {
		p.Wait = oneOf(r, time.Second, longestWait)
		p.ItemsAt = p.Begin + upTo(r, 2*p.Wait) - time.Second/2
	}
	return p
}

// hasFault reports whether an endpoint has a fault. A healthy endpoint has the fault "".
func (p clientPlan) hasFault(f fault) bool {
	return slices.ContainsFunc(p.Outages, func(o outage) bool { return o.Fault == f })
}

func (p operationPlan) value() []byte { return bytes.Repeat([]byte("x"), p.ValueBytes) }

func runCallTrial(m *trial) {
	retention := oneOf(m.random, 12*time.Second, 20*time.Second, 40*time.Second)
	settings := client.Settings{"request_retention_ms": uint64(retention.Milliseconds())}
	_, _, err := m.direct.ChangeSettings(m.Context(), settings, client.WriteOptions{})
	m.check(err)
	m.locked(func() { m.record("the retention is %v", retention) })

	var callers []*modelCaller
	for i := range clientsPerTrial {
		callers = append(callers, newModelCaller(m, fmt.Sprint("client", i+1), retention))
	}
	var running sync.WaitGroup
	for _, c := range callers {
		running.Go(c.run)
	}
	running.Wait()
	m.links.Wait()
	for _, c := range callers {
		c.checkWrites()
	}
}
