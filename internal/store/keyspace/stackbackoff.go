package keyspace

import (
	"cmp"

	"github.com/drystone-store/drystone/internal/base/codec"
	"github.com/drystone-store/drystone/internal/core/statemachine"
)

// Backoff is how a lease delays its item after a failed delivery. The zero value does not delay it.
type Backoff struct {
	Ms    uint64 // after the first delivery; it doubles with each further one
	MaxMs uint64 // 0 stands for defaultMaxBackoffMs
}

const (
	defaultMaxBackoffMs = 60 * 60 * 1000
	jitterSeed          = 0x6a6974 // "jit"
)

// Record is its encoding, which must be the last part of a record.
func (b *Backoff) Record(r *codec.Record) { r.Tail(&b.Ms, &b.MaxMs) }

// delayMs returns the delay after so many deliveries: from half of the backoff to all of it. The
// jitter follows from the lease's ID, so every replica computes the same.
func (b Backoff) delayMs(deliveries, lease uint64) uint64 {
	whole := min(cmp.Or(b.MaxMs, defaultMaxBackoffMs), MaxDelayMs)
	if b.Ms <= whole>>(deliveries-1) {
		whole = b.Ms << (deliveries - 1)
	}
	return whole - statemachine.Mix(jitterSeed, lease)%(whole/2+1)
}
