package command

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// A node is reached at host:port, or at a URL. That may have a path, if somebody's own server has
// mounted the node there, and https, if that server speaks it.

// nodeURL reads where a node is reached. It returns a URL without a slash at its end.
func nodeURL(text string) (string, error) {
	address, scheme := bareAddress(text)
	if scheme != "http" && scheme != "https" {
		return "", fmt.Errorf("%q: the address must be host:port or an http or https URL", text)
	}
	host, path, mounted := strings.Cut(address, "/")
	if strings.HasPrefix(host, ":") { // as one listens on it
		host = "localhost" + host
	}
	checked := host
	if hasPort := strings.Contains(host[strings.LastIndexByte(host, ']')+1:], ":"); !hasPort &&
		host != "" && (mounted || scheme == "https") {
		checked += ":443" // a URL may leave it to its scheme
	}
	if _, err := checkAddress(checked); err != nil {
		return "", errors.New(formatHTTPAddressError(err))
	}
	mount, route, isRoute := strings.Cut("/"+path+"/", "/v1/")
	if isRoute {
		return "", fmt.Errorf("%q: remove /%s; the client appends the route itself", text,
			strings.TrimSuffix("v1/"+route, "/"))
	}
	mount = strings.TrimRight(mount, "/")
	if _, err := url.Parse(mount); err != nil || strings.ContainsAny(mount, "?# ") {
		return "", fmt.Errorf("%q: the URL must have the form http://host:port/path", text)
	}
	return scheme + "://" + host + mount, nil
}

// advertisedURL is a nodeURL as others are told it: host:port, if that says all.
func advertisedURL(text string) (string, error) {
	u, err := nodeURL(text)
	if bare, ok := strings.CutPrefix(u, "http://"); ok && !strings.Contains(bare, "/") {
		u = bare
	}
	return u, err
}

// memberURL is the URL of a member that was told to a caller of another node, by this scheme. Only
// https counts in what a member says of itself: http may be what stands before a server with TLS.
func memberURL(address, scheme string) string {
	own, bare, ok := strings.Cut(address, "://")
	if !ok {
		bare = address
	} else if own == "https" {
		scheme = own
	}
	return scheme + "://" + strings.TrimRight(bare, "/")
}
