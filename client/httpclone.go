package client

//lint:file-ignore SA1019 Programs still set Dial and DialTLS, and net/http honors them.

import (
	"context"
	"net"
	"net/http"
	"slices"
)

// The client works on a clone of the caller's http.Transport, and sets the clone's DialContext (see
// httpdial.go). That makes net/http ignore the field Dial, and turns off its automatic HTTP/2. This
// file makes up for both.

func hasDialer(t *http.Transport) bool {
	return t.DialContext != nil || t.DialTLSContext != nil || t.Dial != nil || t.DialTLS != nil
}

// adoptDeprecatedDialers moves Dial and DialTLS to their successors, unless those are set.
func adoptDeprecatedDialers(t *http.Transport) {
	if t.DialContext == nil && t.Dial != nil {
		t.DialContext = cancelable(t.Dial)
	}
	if t.DialTLSContext == nil && t.DialTLS != nil {
		t.DialTLSContext = cancelable(t.DialTLS)
	}
}

// cancelable returns a dialer that stops waiting for dial when its context ends, because the
// client's own pool dials on the caller's goroutine. It closes a connection that comes too late.
func cancelable(dial func(network, address string) (net.Conn, error)) dialer {
	type result struct {
		conn net.Conn
		err  error
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		dialed := make(chan result)
		go func() {
			conn, err := dial(network, address)
			select {
			case dialed <- result{conn, err}:
			case <-ctx.Done():
				if err == nil && conn != nil {
					conn.Close()
				}
			}
		}()
		select {
		case r := <-dialed:
			return r.conn, r.err
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// alignProtocols makes a clone offer HTTP/2 in its TLS handshakes only if it speaks HTTP/2. Clone
// copies the offer that net/http has added to the original, but not the support (golang/go#39302).
// The clone gets that support only if it has pings, which detect a dead connection.
func alignProtocols(t *http.Transport) {
	config := t.TLSClientConfig
	if config == nil || !slices.Contains(config.NextProtos, "h2") {
		return
	}
	if t.HTTP2 != nil && t.HTTP2.SendPingTimeout > 0 {
		t.ForceAttemptHTTP2 = true
	}
	if !speaksHTTP2(t) {
		isHTTP2 := func(protocol string) bool { return protocol == "h2" }
		config.NextProtos = slices.DeleteFunc(slices.Clone(config.NextProtos), isHTTP2)
	}
}

// speaksHTTP2 reports whether net/http enables HTTP/2 for a transport that has a dialer.
func speaksHTTP2(t *http.Transport) bool {
	switch {
	case t.TLSNextProto["h2"] != nil:
		return true
	case t.Protocols != nil:
		return t.Protocols.HTTP2()
	}
	return t.ForceAttemptHTTP2 && t.TLSNextProto == nil
}
