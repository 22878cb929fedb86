package web

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/drystone-store/drystone/internal/words"
)

// Curl returns the curl command that sends this request with other body arguments, for advice.
func (x *Exchange) Curl(body string) string {
	line, target := "`curl ", x.basePath()+x.path
	if dotSegment.MatchString(target) {
		line += "--path-as-is "
	}
	if x.r.Method != http.MethodPost || body == "" {
		line += "-X " + x.r.Method + " "
	}
	if body != "" {
		line += body + " "
	}
	if q := x.r.URL.RawQuery; q != "" {
		target += "?" + q
	}
	return line + words.Shell("http://"+x.r.Host+escapeTarget(target)) + "`"
}

// dotSegment matches a path that curl would normalize, although . and .. are valid names.
var dotSegment = regexp.MustCompile(`(?i)/(\.|%2e){1,2}(/|$)`)

// escapeTarget percent-encodes the bytes that a client sent unencoded although URLs do not allow
// them. curl treats brackets and braces as globs, and a terminal interprets control characters.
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
