package statuscmd

import "strings"

// MemberURL returns the URL for a member's advertised address. scheme is the one by which we
// reached the node that listed the member. It overrides an advertised http, because the member may
// be behind a TLS server; an advertised https always wins.
func MemberURL(address, scheme string) string {
	own, bare, ok := strings.Cut(address, "://")
	if !ok {
		bare = address
	} else if own == "https" {
		scheme = own
	}
	return scheme + "://" + strings.TrimRight(bare, "/")
}
