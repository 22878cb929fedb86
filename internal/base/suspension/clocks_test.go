//go:build linux || darwin

package suspension

import "testing"

func TestSystemHasBothClocks(t *testing.T) {
	if continuous() <= 0 || monotonic() <= 0 {
		t.Errorf("the clocks read %v and %v", continuous(), monotonic())
	}
}
