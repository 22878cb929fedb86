package httpclient

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// GuardToken returns a transport that sends no token unencrypted to a port that requires TLS.
// Before each plain request with a token to another machine, it requests /livez without the token.
// If that fails, the request is not sent, and gets the response or the error of the check.
func GuardToken(next http.RoundTripper) http.RoundTripper { return tokenGuard{next} }

type tokenGuard struct{ next http.RoundTripper }

func (g tokenGuard) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Header.Get("Authorization") == "" || !IsPlainAndRemote(r.URL) {
		return g.next.RoundTrip(r)
	}
	refusal, err := g.check(r)
	if refusal == nil && err == nil {
		return g.next.RoundTrip(r)
	}
	if r.Body != nil {
		r.Body.Close()
	}
	return refusal, err
}

// check returns neither a response nor an error if the port of r serves plain HTTP.
func (g tokenGuard) check(r *http.Request) (refusal *http.Response, _ error) {
	path := r.URL.EscapedPath()
	prefix := path[:max(0, strings.LastIndex(path, "/v1/"))] // under which the node is mounted
	livez := "http://" + r.URL.Host + prefix + "/livez"
	probe, err := http.NewRequestWithContext(r.Context(), http.MethodGet, livez, nil)
	if err != nil {
		return nil, err
	}
	response, err := g.next.RoundTrip(probe)
	if err != nil {
		return nil, err
	}
	if !AcceptsPlain(response) && response.StatusCode >= http.StatusBadRequest {
		return response, nil
	}
	response.Body.Close()
	if !AcceptsPlain(response) { // a client would follow the redirect to /livez
		return nil, errRequiresTLS
	}
	return nil, nil
}

// IsPlainAndRemote reports whether a request to a URL may cross a network without TLS.
func IsPlainAndRemote(u *url.URL) bool {
	ip, _ := netip.ParseAddr(u.Hostname()) // the zero address, for a name, is not loopback
	return u.Scheme == "http" && !ip.IsLoopback() && u.Hostname() != "localhost"
}

// AcceptsPlain reports whether a response to /livez shows that its port serves plain HTTP. A proxy
// or a program's own server may hide that route, or require a login for it. A port that requires
// TLS responds with 400 or a redirect, and a proxy's 502 reveals nothing about the node.
func AcceptsPlain(r *http.Response) bool {
	switch r.StatusCode {
	case http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound:
		return true
	}
	return r.StatusCode < http.StatusBadRequest &&
		!strings.HasPrefix(r.Header.Get("Location"), "https:")
}
