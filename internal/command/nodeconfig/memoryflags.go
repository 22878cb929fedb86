package nodeconfig

import (
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/node"
)

// scaledSize is a size flag whose default depends on the node's memory.
type scaledSize struct {
	byteSize
	given bool
}

func (s *scaledSize) Set(text string) error {
	s.given = true
	return s.byteSize.Set(text)
}

// within returns the flag's value if it was given. Otherwise it returns the default, or share if
// that is less. A share of 0 means that the node's memory is not known.
func (s *scaledSize) within(share int64) int64 {
	const granule = 64 << 10 // also the minimum of every such flag
	if s.given || share == 0 {
		return int64(s.byteSize)
	}
	return min(int64(s.byteSize), max(granule, share/granule*granule))
}

// raisedTo is like within, for a default that grows with share, in whole MiB, up to a maximum.
func (s *scaledSize) raisedTo(share, maximum int64) uint64 {
	if s.given {
		return uint64(s.byteSize)
	}
	return uint64(max(int64(s.byteSize), min(share>>20<<20, maximum)))
}

// describeDefault makes the help show a text in place of a flag's default value.
func describeDefault(fs *pflag.FlagSet, name, text string) {
	f := fs.Lookup(name)
	f.Usage, f.DefValue = f.Usage+" (default "+text+")", "0"
}

// tuneMemory applies the flags whose defaults are shares of the node's memory, limit. At the quota,
// the data, the log and the requests in flight together stay below health.Heap.MaxLive. The
// deduplication table is not smaller than the quota of a small node, because a consumer with
// idempotency keys moves the data there.
func (in *Input) tuneMemory(c *node.Config, limit int64) {
	c.MemoryBytes = limit
	c.SegmentBytes = in.segmentBytes.within(shares.Segment.Of(limit))
	c.MaxInflight = in.maxInflightBytes.within(shares.Inflight.Of(limit))
	c.TrailingBytes = in.trailingBytes.within(shares.TrailingLog.Of(limit))
	c.Settings.MaxRequestsBytes = uint64(in.maxRequestsBytes.within(shares.Deduplication.Of(limit)))
	if !in.maxDataBytes.given {
		c.Settings.MaxDataBytes = in.API.QuotaShare().Of(uint64(limit))
	}
	s := &c.Settings
	if in.resp.Listen != "" {
		s.MaxValueBytes = in.maxValueBytes.raisedTo(shares.RedisValue.Of(limit), shares.MaxDefaultValue)
	}
	s.MaxScriptBytes = in.maxScriptBytes.raisedTo(shares.Request.Of(limit), shares.MaxDefaultRequest)
	if in.API.IsService() {
		*s = s.WithoutScriptLimits()
	}
}
