package web

import (
	"net"
	"net/http"
	"net/netip"
)

// testRemoteAddr is the RemoteAddr of a request from httptest.NewRequest. The address is reserved
// for documentation, so no real client has it.
const testRemoteAddr = "192.0.2.1:1234"

// isRemote reports whether a request has come through a proxy, or has arrived at an address that
// other machines may reach.
func isRemote(r *http.Request) bool {
	if isForwarded(r) {
		return true
	}
	switch local := r.Context().Value(http.LocalAddrContextKey).(type) {
	case *net.UnixAddr:
		return false
	case net.Addr:
		return !isLoopback(local.String())
	}
	// The server does not report its own address, as under FastCGI, so go by the client's address. A
	// request without one was made by the program itself.
	return r.RemoteAddr != "" && r.RemoteAddr != testRemoteAddr && !isLoopback(r.RemoteAddr)
}

// isLoopback reports whether an address, with or without a port, is a loopback IP address.
func isLoopback(address string) bool {
	ip, err := netip.ParseAddr(hostOf(address))
	return err == nil && ip.IsLoopback()
}

// isForwarded reports whether a request has a header that shows that it has come through a proxy.
func isForwarded(r *http.Request) bool {
	for _, name := range [...]string{"Forwarded", "X-Forwarded-For", "X-Real-Ip"} {
		if r.Header[name] != nil {
			return true
		}
	}
	return false
}
