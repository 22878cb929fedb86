package persistent

import (
	"fmt"
	"testing"

	"github.com/drystone-store/drystone/internal/base/persistent/btree"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestPackedShrinks(t *testing.T) {
	slow.Long(t)
	const keys, pageOverhead = 10_007, 100
	for _, stride := range []int{1, keys - 1, 3571} { // ascending, descending and scattered
		for _, oneIn := range []int{2, 3, 10, 50, 200} {
			var m Packed
			for i := range keys {
				m.Set(fmt.Sprintf("%08d", i), make([]byte, 10))
			}
			for i := range keys {
				if k := i * stride % keys; k%oneIn != 0 {
					m.Delete(fmt.Sprintf("%08d", k))
				}
			}
			memory := 0
			for _, p := range btree.All(&m.pages) {
				memory += cap(p.records) + pageOverhead
			}
			if each := memory / m.Len(); each > 50 {
				t.Errorf("stride %d, one in %d left: a record of 20 bytes takes %d", stride, oneIn, each)
			}
		}
	}
}
