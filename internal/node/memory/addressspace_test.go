package memory

import "testing"

// The nightly part "portable" runs this test as a 32-bit program.
func TestLimitFitsTheAddressSpace(t *testing.T) {
	if limit := Limit(); int64(int(limit)) != limit {
		t.Errorf("the limit is %d bytes, which this process cannot address", limit)
	}
}
