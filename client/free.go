package client

import (
	"context"
	"net/http"
	"slices"
	"time"
)

// The cluster keeps the reply to a key slot's last write until the next write in that slot (see
// slots.go). A process that exits or goes idle would leave its large replies in the deduplication
// table for the whole retention period, and a full table rejects the writes of all clients.

// hugeReply is the size in bytes above which a reply is freed before its call returns. The extra
// round trip costs little beside the transfer.
const hugeReply = 256 << 10

// freeTimeout is the longest time that a call, or Close, spends on freeing replies.
const freeTimeout = time.Second

// FreeReplies removes the replies above 1 KiB to this client's finished writes from the cluster's
// deduplication table. It affects only writes with generated keys, and none whose outcome is
// unknown. A late duplicate of such a write is still rejected. Close calls it unless
// Options.KeepReplies is set. If it fails, the replies expire after the retention period.
func (c *Client) FreeReplies(ctx context.Context) error {
	for {
		s, found := resting.takeHeavy(c)
		if !found {
			return nil
		}
		err := c.free(ctx, &s)
		resting.put(s)
		if err != nil {
			return err
		}
	}
}

// free replaces the stored reply in key slot s with a small one. It sends a write without effect as
// the slot's next write: a Forget of a request that never existed. Forgetting the slot's last write
// instead would be unsafe, because the cluster would then execute a late duplicate of that write
// again.
func (c *Client) free(ctx context.Context, s *slot) error {
	k := call{
		method: http.MethodDelete, path: requestPath("slot:" + s.name), write: true, idempotent: true,
		makesRoom: true, key: s.next(),
	}
	if _, err := c.do(ctx, k); err != nil {
		return err
	}
	s.reply, s.owner = 0, nil
	return nil
}

// takeHeavy removes and returns an unused key slot that holds a large reply to one of c's writes.
func (s *slots) takeHeavy(c *Client) (free slot, found bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := slices.IndexFunc(s.heavy, func(h slot) bool { return h.owner == c })
	if i < 0 {
		return slot{}, false
	}
	free = s.heavy[i]
	s.heavy = slices.Delete(s.heavy, i, i+1)
	return free, true
}
