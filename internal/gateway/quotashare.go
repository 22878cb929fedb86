package gateway

import "github.com/drystone-store/drystone/internal/base/shares"

// QuotaShare is the part of a node's memory that an application's data may take. It is the default
// of max_data_bytes.
type QuotaShare struct {
	Name  string // such as "a quarter"
	share shares.Share
}

// QuotaShare returns the share of a node's memory that the application's data may take. A service
// gets a smaller share than the store, because its state takes more memory than its saved size, and
// a snapshot may copy the state.
func (a *Application) QuotaShare() QuotaShare {
	if a.CountsMemory {
		return QuotaShare{"a quarter", shares.StoreData}
	}
	return QuotaShare{"an eighth", shares.ServiceData}
}

// Of returns the size of the share, in bytes, on a node that has the given amount of memory.
func (s QuotaShare) Of(memory uint64) uint64 { return uint64(s.share.Of(int64(memory))) }

// Exceeded reports whether quota exceeds the share of memory by more than a seventh. The margin
// allows for a quota that was rounded up. Exceeded returns false if memory is 0, which means
// unknown.
func (s QuotaShare) Exceeded(quota, memory uint64) bool {
	return memory > 0 && quota > s.Of(memory)/7*8
}
