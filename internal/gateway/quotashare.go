package gateway

import "github.com/drystone-store/drystone/internal/base/shares"

// QuotaShare is the part of a node's memory that an application's data may take. It is the default
// of max_data_bytes.
type QuotaShare struct {
	Name  string // such as "a quarter"
	share shares.Share
}

// QuotaShare returns the application's share. That of a service is smaller, because its state
// takes more memory than its saved size, and a snapshot may copy it.
func (a *Application) QuotaShare() QuotaShare {
	if a.CountsMemory {
		return QuotaShare{"a quarter", shares.StoreData}
	}
	return QuotaShare{"an eighth", shares.ServiceData}
}

// Of returns the share of so many bytes of memory.
func (s QuotaShare) Of(memory uint64) uint64 { return uint64(s.share.Of(int64(memory))) }

// Exceeded reports whether a quota is well above the share, which may have been rounded up. It
// returns false if memory is 0, which stands for unknown.
func (s QuotaShare) Exceeded(quota, memory uint64) bool {
	return memory > 0 && quota > s.Of(memory)/7*8
}
