package web

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/drystone-store/drystone/internal/words"
)

// What people type and programs save, beside the one form that the documents have.

// word is one of a few words in any letter case.
func word(s string) string { return strings.ToLower(strings.TrimSpace(s)) }

// fromLatin1 is the text that bytes are in Latin-1.
func fromLatin1(s string) string {
	runes := make([]rune, len(s))
	for i := range len(s) {
		runes[i] = rune(s[i])
	}
	return string(runes)
}

// byteOrderMark is what some programs put before a text in UTF-8.
var byteOrderMark = []byte("\ufeff")

// failUntyped refuses a body that is not typed as JSON where nothing else is taken, with the line
// that sends it as it was meant.
func (x *Exchange) failUntyped(body []byte, fields []jsonField) {
	if len(fields) == 0 {
		p := newProblem(codeMediaType, "This route takes no value, and the request has a body.")
		p.next = "Leave the body out: " + x.curl("")
		x.fail(p)
		return
	}
	p := newProblem(codeMediaType, "This route takes no value, only options in JSON, and the body is "+
		"not typed application/json.")
	text := bytes.TrimSpace(body)
	options := fmt.Sprintf(`'{"%s":1}'`, fields[0].name)
	switch isObject := bytes.HasPrefix(text, []byte("{")); {
	case isObject && (len(text) > 200 || !words.Printable(string(text)) ||
		bytes.ContainsRune(text, '`')):
		options = "@FILE"
	case isObject:
		options = words.Shell(string(text))
	}
	p.next = "Type it as JSON: " + x.curl("--json "+options)
	x.fail(p)
}

// curl is the line that sends this request with another body.
func (x *Exchange) curl(body string) string {
	line, target := "`curl ", x.mount()+x.path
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

// dotSegment matches a path that curl would shorten: a name may be . or .. here.
var dotSegment = regexp.MustCompile(`(?i)/(\.|%2e){1,2}(/|$)`)

// escapeTarget percent-encodes the bytes that a client sent as they are, although a URL may not
// have them. curl takes brackets and braces for globs, and a terminal acts on control characters.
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
