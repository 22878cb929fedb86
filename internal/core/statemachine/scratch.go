package statemachine

import (
	"bytes"
	"fmt"

	"github.com/drystone-store/drystone/internal/core/api"
)

// scratchRequests is how many requests a State keeps memory for between entries.
const scratchRequests = 1 << 14

// scratch is memory for the decoded entry, used again for the next one.
type scratch struct {
	encoded [][]byte
	batches []api.Batch
}

// decode decodes an entry of kind Command into the scratch, down to its requests. It refuses what
// this version must not decide about.
func (s *State) decode(data []byte) (entry api.Entry, err error) {
	entry, err = api.DecodeEntryInto(data, s.scratch.encoded[:0])
	if err != nil {
		return api.Entry{}, err
	}
	if entry.Raise > api.ClusterVersion {
		return api.Entry{}, fmt.Errorf(
			"cluster version %d is unknown: %w",
			entry.Raise,
			api.ErrNeedsUpgrade,
		)
	}
	s.scratch.encoded = entry.Batches
	s.scratch.batches = s.scratch.batches[:0]
	for _, encoded := range entry.Batches {
		b, err := api.DecodeBatchInto(encoded, s.scratch.spare())
		if err != nil {
			return api.Entry{}, err
		}
		for i := range b.Requests {
			if err := understand(&s.traits, &b.Requests[i]); err != nil {
				return api.Entry{}, err
			}
		}
		s.scratch.batches = append(s.scratch.batches, b)
	}
	return entry, nil
}

// understand returns ErrNeedsUpgrade for a request whose command is of a later version. One that
// no version understands is answered with a refusal when its turn comes.
func understand(t *Traits, r *api.Request) error {
	switch r.Kind {
	case api.SettingsCommand:
		if api.LaterSettings(r.Command) {
			return api.ErrNeedsUpgrade
		}
	case api.MachineCommand:
		if t.Understands == nil || t.Understands(r.Command) {
			return nil
		}
		if t.Lacks != nil {
			return fmt.Errorf("%w: %w", api.ErrNeedsUpgrade, t.Lacks(r.Command))
		}
		return api.ErrNeedsUpgrade
	}
	return nil
}

// Understands says whether a State with these traits would apply a batch, and not stop at it.
func Understands(t *Traits, b *api.Batch) bool {
	for i := range b.Requests {
		if understand(t, &b.Requests[i]) != nil {
			return false
		}
	}
	return true
}

// Foresee shows the machine what it must know of an entry of kind Command before its turn comes.
func (s *State) Foresee(data []byte) {
	t := &s.traits
	if t.Prescan.Visit == nil || !bytes.Contains(data, []byte(t.Prescan.Prefix)) {
		return
	}
	entry, err := api.DecodeEntryInto(data, nil)
	if err != nil {
		return // Apply says what is wrong
	}
	for _, encoded := range entry.Batches {
		b, err := api.DecodeBatchInto(encoded, nil)
		if err != nil {
			return
		}
		for i := range b.Requests {
			r := &b.Requests[i]
			if r.Kind == api.MachineCommand && bytes.HasPrefix(r.Command, []byte(t.Prescan.Prefix)) {
				t.Prescan.Visit(r.Command)
			}
		}
	}
}

// spare returns the memory that the requests of the next batch had in an earlier entry.
func (c *scratch) spare() []api.Request {
	if n := len(c.batches); n < cap(c.batches) {
		return c.batches[:n+1][n].Requests[:0]
	}
	return nil
}

// release drops what the scratch refers to, and memory that only a very large entry needed.
func (c *scratch) release() {
	requests := 0
	for i := range c.batches {
		clear(c.batches[i].Requests)
		requests += cap(c.batches[i].Requests)
	}
	clear(c.encoded)
	if requests > scratchRequests {
		*c = scratch{}
	}
}

// replyChunk is how much memory small replies share. Results live until their node acknowledges
// them, so that no reply keeps its chunk for long.
const replyChunk = 4096

// replyArena copies the machine's replies: they may lie in a buffer that is used again.
type replyArena struct{ chunk []byte }

// smallReply is how long a reply may be to share a chunk. A longer one has memory of its own.
const smallReply = replyChunk / 4

// keep returns a copy of reply, nil when it is empty.
func (a *replyArena) keep(reply []byte) []byte {
	if len(reply) > smallReply {
		return clone(reply)
	}
	if len(reply) == 0 {
		return nil
	}
	if cap(a.chunk)-len(a.chunk) < len(reply) {
		a.chunk = make([]byte, 0, replyChunk)
	}
	start := len(a.chunk)
	a.chunk = append(a.chunk, reply...)
	return a.chunk[start:len(a.chunk):len(a.chunk)]
}

// clone copies b; an empty one becomes nil, as it does in a snapshot.
func clone(b []byte) []byte { return append([]byte(nil), b...) }
