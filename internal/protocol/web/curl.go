package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
)

// Curl returns a corrected curl command for this request, to suggest in an error message. body
// holds the curl arguments that send the body, such as "--json @FILE", or is empty.
func (x *Exchange) Curl(body string) string {
	line, target := "`curl ", x.basePath()+x.path
	if dotSegment.MatchString(target) {
		line += "--path-as-is "
	}
	if x.r.Method != http.MethodPost || body == "" {
		line += "-X " + x.r.Method + " "
	}
	if x.Call.Principal().Name != "" {
		line += `-H "Authorization: Bearer $DRYSTONE_TOKEN" `
	}
	if body != "" {
		line += body + " "
	}
	if q := x.r.URL.RawQuery; q != "" {
		target += "?" + q
	}
	scheme := "http://"
	if x.r.TLS != nil {
		scheme = "https://"
	}
	return line + words.Shell(scheme+x.r.Host+escapeTarget(target)) + "`"
}

// dotSegment matches a path segment "." or "..". Both are valid names for a stack or key, but curl
// removes them unless it is given --path-as-is.
var dotSegment = regexp.MustCompile(`(?i)/(\.|%2e){1,2}(/|$)`)

// escapeTarget percent-encodes the bytes of a path and query that are not allowed in a URL, so that
// a suggested command is safe to print and run. curl treats brackets and braces as globs, and a
// terminal interprets control characters.
func escapeTarget(target string) string {
	var out strings.Builder
	for _, c := range []byte(target) {
		if c <= ' ' || c > '~' || strings.IndexByte("[]{}\\\"#<>^`|", c) >= 0 {
			fmt.Fprintf(&out, "%%%02X", c)
		} else {
			out.WriteByte(c)
		}
	}
	return out.String()
}
