package gateway

import (
	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
)

// MaxNameBytes is the maximum length of the name of a stack, key or decision.
const MaxNameBytes = 512

// MaxIndex is the highest log index that a request may wait for.
const MaxIndex uint64 = 1 << 63

// CheckName returns an error unless name has 1 to MaxNameBytes bytes. They may be any bytes.
func CheckName(name string) *Error {
	switch {
	case name == "":
		return NewError(CodeBadName, "The name is empty.")
	case len(name) > MaxNameBytes:
		return Errorf(CodeBadName, "The name has %d bytes; the maximum is %d.", len(name), MaxNameBytes)
	}
	return nil
}

// Encoding is how a body represents its values, which determines how large it may be.
type Encoding uint8

// The encodings of a body.
const (
	Raw     Encoding = iota // the body is one value
	JSON                    // the body is a JSON document
	Binary                  // the body has any number of values, in the log's encoding
	Command                 // a command of a drystone.Log; its base64 form must fit in a JSON body
)

// A JSON body may be larger than its value. Escaping turns one byte into up to six (\u0001), and
// the surrounding document adds some more.
const (
	jsonGrowth   = 6
	jsonOverhead = 64 << 10
)

// MaxBytes returns the maximum size of a request body for a setting max_value_bytes.
func (e Encoding) MaxBytes(maxValueBytes uint64) uint64 {
	maxValueBytes = min(maxValueBytes, 1<<48) // so that the product cannot overflow
	switch e {
	case Raw:
		return maxValueBytes
	case Binary:
		return api.MaxRequestBytes
	case Command:
		return (JSON.MaxBytes(maxValueBytes) - uint64(len(`""`))) / 4 * 3
	}
	return jsonGrowth*maxValueBytes + jsonOverhead
}

// BodyLimit returns the maximum size of a request body, and whether size is within it. The maximum
// derives from a cached copy of the setting max_value_bytes, which is refreshed before a body is
// reported as too large. An outdated, higher copy is harmless, because the state machine also
// refuses oversized values.
func (g *Gateway) BodyLimit(e Encoding, size uint64) (limit uint64, ok bool) {
	limit = e.MaxBytes(g.cachedValueLimit())
	if size > limit {
		limit = e.MaxBytes(g.refreshValueLimit())
	}
	return limit, size <= limit
}

// HashValueFits returns the setting max_value_bytes, and whether a hash may hold a value of size
// bytes. The limit for a hash value may be a little above the setting; see api.MaxHashValueBytes.
func (g *Gateway) HashValueFits(size uint64) (setting uint64, ok bool) {
	setting, ok = g.BodyLimit(Raw, size)
	return setting, ok || size <= api.MaxHashValueBytes(setting, api.ClusterVersion)
}

// CheckBodySize returns an error if a body of at least size bytes exceeds BodyLimit.
func (g *Gateway) CheckBodySize(e Encoding, size uint64) *Error {
	switch limit, ok := g.BodyLimit(e, size); {
	case ok:
		return nil
	case e == Binary:
		return Errorf(api.CodeValueTooLarge, "The body has at least %d bytes; the maximum is %d.", size,
			limit)
	case e == Raw:
		return g.tooLarge("The value has at least %d bytes; the setting "+
			"max_value_bytes allows %d.", size, limit)
	default:
		return g.tooLarge("The body has at least %d bytes; the setting "+
			"max_value_bytes allows %d for a JSON body.", size, limit)
	}
}

// CheckValues returns an error if one of the values exceeds the setting max_value_bytes.
func (g *Gateway) CheckValues(values [][]byte) *Error {
	for i, v := range values {
		if limit, ok := g.BodyLimit(Raw, uint64(len(v))); !ok {
			return g.tooLarge("values[%d] has %d bytes; the setting max_value_bytes "+
				"allows %d.", i, len(v), limit)
		}
	}
	return nil
}

// tooLarge returns the error for a value over max_value_bytes. If the node has not loaded that
// setting yet, the value was compared with the default, so tooLarge returns a retryable error
// instead.
func (g *Gateway) tooLarge(format string, arguments ...any) *Error {
	if e := g.ValueLimitUnknown(); e != nil {
		return e
	}
	return Errorf(api.CodeValueTooLarge, format, arguments...)
}

// ValueLimitUnknown returns a retryable error if the node has not loaded the cluster's settings
// yet, and nil otherwise. Until they are loaded, BodyLimit uses the default of max_value_bytes.
func (g *Gateway) ValueLimitUnknown() *Error {
	s, ok := g.LocalStatus()
	if !ok || s.Settings.MaxValueBytes > 0 || s.Health == api.HealthOK {
		return nil
	}
	return Errorf(api.CodeBootstrapping, "The value exceeds the default of max_value_bytes, and node "+
		"%d has not loaded the cluster's settings yet.", s.NodeID)
}

// InvalidateValueLimit drops the cached max_value_bytes. Call it when the state machine has refused
// a value that the gateway accepted.
func (g *Gateway) InvalidateValueLimit() { g.maxValueBytes.Store(0) }

func (g *Gateway) cachedValueLimit() uint64 {
	if n := g.maxValueBytes.Load(); n > 0 {
		return n
	}
	return g.refreshValueLimit()
}

func (g *Gateway) refreshValueLimit() uint64 {
	s, ok := g.LocalStatus()
	if !ok || s.Settings.MaxValueBytes == 0 {
		return api.DefaultSettings().MaxValueBytes
	}
	g.maxValueBytes.Store(s.Settings.MaxValueBytes)
	return s.Settings.MaxValueBytes
}

// RequestRoom returns the size of the largest request for which this node has memory in addition to
// its data. The result is at least the maximum size of one value, but at most api.MaxRequestBytes.
func (g *Gateway) RequestRoom() int {
	s, _ := g.LocalStatus()
	if g.config.MemoryBytes == 0 {
		return api.MaxRequestBytes
	}
	room := shares.RequestRoom(g.config.MemoryBytes, int64(s.DataBytes))
	oneValue := api.MaxHashValueBytes(s.Settings.MaxValueBytes, api.ClusterVersion)
	return int(min(max(room, int64(oneValue)), api.MaxRequestBytes))
}
