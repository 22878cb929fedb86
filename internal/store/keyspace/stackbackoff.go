package keyspace

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Backoff is how a lease delays its item after a failed delivery. The zero value does not delay it.
type Backoff struct {
	Ms    uint64 // the backoff after the first delivery; it doubles with each further one
	MaxMs uint64 // 0 stands for defaultMaxBackoffMs
}

const (
	defaultMaxBackoffMs = 60 * 60 * 1000
	jitterSeed          = 0x6a6974 // "jit"
)

// Record encodes or decodes the backoff, which must be the last part of its record.
func (b *Backoff) Record(r *codec.Record) { r.Tail(&b.Ms, &b.MaxMs) }

// delayMs returns the delay after a failed delivery; deliveries counts from 1. Jitter puts the
// delay between half of the backoff and all of it. The jitter is derived from the lease's ID, so
// every replica computes the same delay.
func (b Backoff) delayMs(deliveries, lease uint64) uint64 {
	whole := min(cmp.Or(b.MaxMs, defaultMaxBackoffMs), MaxDelayMs)
	if b.Ms <= whole>>(deliveries-1) {
		whole = b.Ms << (deliveries - 1)
	}
	return whole - statemachine.Mix(jitterSeed, lease)%(whole/2+1)
}
