package statuscmd

import "strings"

// MemberURL returns the URL for a member's advertised address. scheme is the scheme with which the
// caller reached the node that listed the member. It overrides an advertised http, because the
// member may be behind a server that terminates TLS. An advertised https is always kept.
func MemberURL(address, scheme string) string {
	own, bare, ok := strings.Cut(address, "://")
	if !ok {
		bare = address
	} else if own == "https" {
		scheme = own
	}
	return scheme + "://" + strings.TrimRight(bare, "/")
}
