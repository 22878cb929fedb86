package storeresp

import "testing"

func TestReturnsThatAreRefusedStopPopsOnlyAtTheirOwnBound(t *testing.T) {
	for _, c := range []struct {
		waitingMiB, refusedMiB int64
		full                   bool
	}{{63, 0, false}, {64, 0, true}, {100, 100, false}, {100, 10, true}, {128, 128, true}} {
		var r returns
		r.bytes.Store(c.waitingMiB << 20)
		r.refusedBytes.Store(c.refusedMiB << 20)
		if r.isFull() != c.full {
			t.Errorf("%+v: isFull returns %t", c, !c.full)
		}
	}
}
