package hostaddr

import (
	"context"
	"net"
	"testing"
)

// A redirect may lead to another host, whose request must not reach the pinned address.
func TestPinReplacesOnlyItsName(t *testing.T) {
	var dialed string
	record := func(_ context.Context, _, target string) (net.Conn, error) {
		dialed = target
		return nil, nil
	}
	dial := Pin(record, "store.example", "2001:db8::1")
	for target, want := range map[string]string{
		"store.example:443": "[2001:db8::1]:443",
		"other.example:443": "other.example:443",
	} {
		dial(t.Context(), "tcp", target)
		if dialed != want {
			t.Errorf("a dial of %s went to %s, want %s", target, dialed, want)
		}
	}
}
