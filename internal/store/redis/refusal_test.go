package redis

import (
	"strings"
	"testing"
)

// LimitOfErrorText relies on this, because it ranges over a map.
func TestNoLimitErrorIsAPrefixOfAnother(t *testing.T) {
	for a := range limitsOfErrors {
		for b := range limitsOfErrors {
			if a != b && strings.HasPrefix(string(a), string(b)) {
				t.Errorf("%q begins with %q", a, b)
			}
		}
	}
}
