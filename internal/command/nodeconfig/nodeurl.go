package nodeconfig

import (
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// A node's HTTP address is host:port or a URL. The URL has a path if an application has mounted the
// node in its own HTTP server, and is https if that server uses TLS.

// NodeURL validates a node's HTTP address, and returns it as a URL without a trailing slash.
func NodeURL(text string) (string, error) {
	address, scheme := bareAddress(text)
	if scheme != "http" && scheme != "https" {
		return "", fmt.Errorf("%q: the address must be host:port or an http or https URL", text)
	}
	host, path, mounted := strings.Cut(address, "/")
	if strings.HasPrefix(host, ":") { // a listen address, such as :12380
		host = "localhost" + host
	}
	checked := host
	if hasPort := strings.Contains(host[strings.LastIndexByte(host, ']')+1:], ":"); !hasPort &&
		host != "" && (mounted || scheme == "https") {
		checked += ":443" // a URL may omit the port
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

// advertisedURL is like NodeURL, but shortens an http URL without a path to host:port, the form
// that a node advertises.
func advertisedURL(text string) (string, error) {
	u, err := NodeURL(text)
	if bare, ok := strings.CutPrefix(u, "http://"); ok && !strings.Contains(bare, "/") {
		u = bare
	}
	return u, err
}
