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

// within returns the flag's value if the user gave one. Otherwise it returns the smaller of the
// flag's default and share, which is the flag's part of the node's memory in bytes. A share of 0
// means that the node's memory is not known, and the default applies.
func (s *scaledSize) within(share int64) int64 {
	const granule = 64 << 10 // also the minimum of --segment-bytes and --max-inflight-bytes
	if s.given || share == 0 {
		return int64(s.byteSize)
	}
	return min(int64(s.byteSize), max(granule, share/granule*granule))
}

// raisedTo returns the flag's value if the user gave one. Otherwise it returns share, the flag's
// part of the node's memory in bytes, rounded down to whole MiB. That result is at most maximum,
// but never less than the flag's default.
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

// tuneMemory applies the flags whose defaults are shares of limit, the node's memory in bytes. The
// shares are such that when the data reaches its quota, the data, the log and the requests in
// flight together stay below health.Heap.MaxLive.
//
// On a small node, the deduplication table may grow as large as the data quota. It needs that space
// because it stores replies: if a consumer pops items with idempotency keys, each item moves from
// the data into the table.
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
