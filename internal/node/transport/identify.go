package transport

import (
	"context"
	"net"
	"time"

	"github.com/drystone-store/drystone/internal/core/wire"
)

// Identify asks the node at an address for its hello, as WhoIs does. The hello is zero if no node
// answers within the timeout, which begins after the name look-up. connected then reports whether
// the address accepts connections, and mismatch describes any TLS settings that prevent the two
// nodes from connecting.
func (t *Transport) Identify(address string, timeout time.Duration) (
	hello wire.Hello, connected bool, mismatch string,
) {
	t.awaitLookUp(address)
	ctx, cancel := context.WithTimeout(t.ctx, timeout)
	defer cancel()
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		conn, err := t.config.Dial(ctx, address)
		connected = connected || err == nil
		return conn, err
	}
	hello, err := t.config.Security.whoIs(ctx, dial, address)
	if err == nil {
		return hello, true, ""
	}
	if isHangUp(err) && t.config.Security == nil && t.speaksTLS(ctx, address) {
		err = errPeerNeedsTLS
	}
	return wire.Hello{}, connected, describeMismatch(err)
}
