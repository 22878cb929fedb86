package nodeconfig

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/drystone-store/drystone/internal/core/members"
)

// memberList is the value of --cluster: peer addresses by node ID.
type memberList map[uint64]string

// parseMembers parses comma-separated peer addresses. Either every item is id=host:port, or none
// is, and then an address's position is its node ID. The prefix http:// is optional.
func parseMembers(text string) (memberList, error) {
	list := memberList{}
	if strings.TrimSpace(text) == "" {
		return list, nil
	}
	numbered := strings.Contains(text, "=")
	for i, item := range strings.Split(text, ",") {
		item = strings.TrimSpace(item)
		id := uint64(i + 1)
		if name, address, ok := strings.Cut(item, "="); ok {
			n, err := strconv.ParseUint(strings.TrimSpace(name), 10, 64)
			if err != nil || n == 0 {
				return nil, fmt.Errorf("%q: the node ID before = must be a positive integer", item)
			}
			id, item = n, strings.TrimSpace(address)
		} else if numbered {
			return nil, fmt.Errorf("%q has no node ID: give an ID for every address or for none", item)
		}
		address, err := peerAddress(item)
		if err != nil {
			return nil, err
		}
		if other, ok := list[id]; ok {
			return nil, fmt.Errorf("node %d is listed twice, as %s and %s", id, other, address)
		}
		for other, taken := range list {
			if taken == address {
				return nil, fmt.Errorf("nodes %d and %d have the same address %s", other, id, address)
			}
		}
		list[id] = address
	}
	return list, nil
}

// peerAddress validates http://host:port or host:port, and returns host:port.
func peerAddress(text string) (string, error) {
	address, scheme := bareAddress(text)
	if scheme != "http" {
		return "", fmt.Errorf("%s: the address must be host:port or http://host:port; --certs turns "+
			"on TLS", text)
	}
	return checkAddress(address)
}

// formatHTTPAddressError formats an error of checkAddress for an HTTP address: it replaces the peer
// port in the example with the HTTP port.
func formatHTTPAddressError(err error) string {
	return strings.ReplaceAll(err.Error(), ":12379", ":12380")
}

// bareAddress splits the scheme off an address, and trims spaces and a trailing slash. The default
// scheme is http.
func bareAddress(text string) (address, scheme string) {
	text = strings.TrimSpace(text)
	scheme, address, ok := strings.Cut(text, "://")
	if !ok {
		scheme, address = "http", text
	}
	return strings.TrimSuffix(address, "/"), strings.ToLower(scheme)
}

// checkAddress returns an error unless address is a valid host:port.
func checkAddress(address string) (string, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", fmt.Errorf("%q: the address must be host:port, such as 127.0.0.1:12379", address)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n > 65535 {
		return "", fmt.Errorf("%q: the port must be a number from 0 to 65535", address)
	}
	if strings.ContainsFunc(address, invalidInHost) {
		return "", fmt.Errorf("%q: the host name contains an invalid character", address)
	}
	if !members.Valid("", address) {
		return "", fmt.Errorf("%.60q…: an address must be at most 300 bytes of UTF-8", address)
	}
	return address, nil
}

// invalidInHost reports whether c cannot appear in a host name.
func invalidInHost(c rune) bool {
	return unicode.IsSpace(c) || unicode.IsControl(c) || strings.ContainsRune("=/,@?#", c)
}

func (l memberList) ids() []uint64 { return slices.Sorted(maps.Keys(l)) }

// addresses returns the addresses in the order of their IDs.
func (l memberList) addresses() (all []string) {
	for _, id := range l.ids() {
		all = append(all, l[id])
	}
	return all
}

// find returns the lowest ID with an address, or 0. No ID has the empty address.
func (l memberList) find(address string) uint64 {
	for _, id := range l.ids() {
		if l[id] == address && address != "" {
			return id
		}
	}
	return 0
}

// entry returns address if the list has it, and otherwise "".
func (l memberList) entry(address string) string { return l[l.find(address)] }

// String formats the list in a form that parseMembers accepts.
func (l memberList) String() string {
	var items []string
	for _, id := range l.ids() {
		items = append(items, fmt.Sprintf("%d=%s", id, l[id]))
	}
	return strings.Join(items, ",")
}
