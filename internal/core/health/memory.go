package health

import (
	"fmt"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
)

// Heap is how much of its memory a node uses, in bytes.
type Heap struct {
	Live  int64
	Limit int64 // 0: not known
	// Counted is true for the store, whose quota counts the memory that the data takes, and whose
	// snapshots do not copy the state. It is false for a service.
	Counted bool
	// Shared means that the node runs inside another program, whose heap is a part of Live.
	Shared bool
	// Own is the size of the node's data and of its log in memory.
	Own int64
	// KeptLog is the size of the log in memory while it cannot be compacted, because the program fails
	// to encode a snapshot. It is 0 at other times.
	KeptLog int64
}

// MaxLive returns the size of the live heap at which the node is low on memory, or 0 if the limit
// is not known. The rest of the limit is for garbage, for the requests that arrive before writes
// stop, and for a copy of a service's state.
func (h Heap) MaxLive() int64 {
	if h.Counted {
		return shares.StoreHeap.Of(h.Limit)
	}
	return shares.ServiceHeap.Of(h.Limit)
}

// Low reports whether the live heap has reached MaxLive.
func (h Heap) Low() bool { return h.Limit > 0 && h.Live >= h.MaxLive() }

// Tight reports whether the heap is so large that frozen copies of the state must be short-lived. A
// snapshot and a measurement of the state's size then do not run at the same time, because each may
// hold a copy of a service's state.
func (h Heap) Tight() bool { return h.Limit > 0 && h.Live >= shares.TightHeap.Of(h.Limit) }

// Full reports whether the node is so low on memory that it must refuse writes, as with a full
// disk. It returns false if the operator has turned the quota off, or if the surrounding program
// has filled the heap. In those cases the node only warns.
func (h Heap) Full(s *api.Settings) bool { return h.Low() && s.MaxDataBytes > 0 && !h.isForeign() }

// isForeign reports whether the heap is mostly the surrounding program's, so that refusing the
// node's writes would not relieve it.
func (h Heap) isForeign() bool { return h.Shared && h.Own < shares.EmbeddedNode.Of(h.Limit) }

// NearQuota reports whether bytes is at least 80 % of quota. A quota of 0 means no quota.
func NearQuota(bytes, quota uint64) bool { return quota > 0 && bytes >= quota-quota/5 }

// QuotaWarning returns the warning about data that is near its quota or has reached it, or "".
func (a *State) QuotaWarning() string {
	quota := a.Settings.MaxDataBytes
	if !NearQuota(a.DataBytes, quota) {
		return ""
	}
	return fmt.Sprintf("the data takes %s, %.0f %% of max_data_bytes (%s); from 100 %% on, writes "+
		"that add data are rejected. Remove data, or raise the setting if the nodes have the memory",
		words.Size(a.DataBytes), float64(a.DataBytes)*100/float64(quota), words.Size(quota))
}

// Warning returns the warning about a heap that is low on memory, or "".
func (h Heap) Warning(s *api.Settings) string {
	switch {
	case !h.Low():
		return ""
	case h.Full(s) && h.KeptLog > 0:
		return h.describe() + ". The log takes " + words.Size(uint64(h.KeptLog)) + ", and cannot be " +
			"compacted, because the program cannot write a snapshot of its state. This node accepts " +
			"only small writes, until their reserve is used up; a restart renews it. Fix the state " +
			"with a small write, or fix the program's encoder"
	case h.Full(s):
		return h.describe() + ": this node rejects writes that add data, and resumes automatically. " +
			"Remove data, or give the node more memory; max_data_bytes (" + words.Size(s.MaxDataBytes) +
			") may be too high for it"
	case s.MaxDataBytes > 0:
		return h.describe() + ", but the node's data and log take only " + words.Size(uint64(h.Own)) +
			". It accepts writes until they take " + words.Size(uint64(shares.EmbeddedNode.Of(h.Limit))) +
			". Reduce the heap of the surrounding program, or give the process more memory"
	}
	return h.describe() + ", and max_data_bytes is 0: nothing stops it from running out of memory. " +
		"Remove data or give the node more memory, and set max_data_bytes"
}

func (h Heap) describe() string {
	return fmt.Sprintf("the live heap (%s) takes %d %% of the node's usable memory (%s)",
		words.Size(uint64(h.Live)), 100*h.Live/h.Limit, words.Size(uint64(h.Limit)))
}

// whyMemoryFull returns the reason for api.HealthMemoryFull, or "" if memory is not full.
func (v *View) whyMemoryFull() string {
	at := &v.Applied
	switch {
	case at.Settings.AtQuota(at.DataBytes):
		return fmt.Sprintf("the data (%s) has reached max_data_bytes (%s): writes that add data are "+
			"rejected", words.Size(at.DataBytes), words.Size(at.Settings.MaxDataBytes))
	case v.Heap.Full(&at.Settings):
		return v.Heap.Warning(&at.Settings)
	}
	return ""
}

// addMemoryWarnings adds the warnings about the quota and the heap.
func (v *View) addMemoryWarnings(s *api.Status) {
	at := &v.Applied
	if message := at.QuotaWarning(); message != "" {
		s.Warn(warning.DataNearQuota, message)
	}
	if v.Heap.Low() && at.SettingsSet { // unset settings would show a quota of 0
		s.Warn(warning.MemoryLow, v.Heap.Warning(&at.Settings))
	}
}
