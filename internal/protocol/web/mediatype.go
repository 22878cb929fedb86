package web

import (
	"bytes"
	"fmt"
	"mime"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/protocol/web/webjson"
)

// BodyEncoding returns the body's encoding, JSON or raw bytes, according to its Content-Type. The
// form content type that `curl -d` sends by default counts as raw.
func (x *Exchange) BodyEncoding() (gateway.Encoding, bool) {
	declared, unique := declaredType(x.r.Header["Content-Type"])
	if !unique {
		return gateway.Raw, x.Failf(gateway.CodeMediaType, "The request has conflicting Content-Type "+
			"headers: %s.", words.Quote(declared))
	}
	switch withoutRequires(declared) { // the common types need no parsing
	case "application/json":
		return gateway.JSON, true
	case "", "application/octet-stream", "application/x-www-form-urlencoded":
		return gateway.Raw, true
	}
	media, params, err := mime.ParseMediaType(declared)
	switch {
	case err != nil:
		return gateway.Raw, x.Failf(gateway.CodeMediaType, "The Content-Type %s cannot be parsed.",
			words.Quote(declared))
	case media == "application/json", strings.HasSuffix(media, "+json"):
		switch strings.Trim(words.Keyword(params["charset"]), "'") {
		case "", "utf-8", "utf8", "us-ascii":
			return gateway.JSON, true
		}
		return gateway.JSON, x.Failf(gateway.CodeMediaType, "JSON must be UTF-8, but the Content-Type "+
			"has the charset %s.", words.Quote(params["charset"]))
	case strings.HasPrefix(media, "multipart/"):
		return gateway.Raw, x.Fail(gateway.NewError(gateway.CodeMediaType, "The body is a multipart "+
			"form, as curl -F sends it. The whole form would be stored as the value.").
			Advise("Send only the value: " + x.Curl("--data-binary @FILE")))
	}
	return gateway.Raw, true
}

// declaredType returns the request's Content-Type. Some HTTP libraries send the header twice, which
// is accepted if the values agree. If they differ, it returns them joined, and false.
func declaredType(headers []string) (string, bool) {
	if len(headers) == 0 {
		return "", true
	}
	all := strings.Join(headers, ", ")
	first, rest, more := strings.Cut(all, ",")
	for more {
		var next string
		if next, rest, more = strings.Cut(rest, ","); words.Keyword(next) != words.Keyword(first) {
			return all, len(headers) == 1
		}
	}
	return first, true
}

// ReadOptions reads a body that is empty or a JSON object of options, such as {"count":2}. It
// refuses a body that is not declared as JSON, because the client probably meant it as a value to
// store.
func (x *Exchange) ReadOptions(fields ...webjson.Field) bool {
	body, ok := x.ReadBody(gateway.JSON)
	return ok && (len(body) == 0 || x.ParseJSON(body, fields))
}

// ParseJSON parses a body as an object. The Content-Type must declare JSON.
func (x *Exchange) ParseJSON(body []byte, fields []webjson.Field) bool {
	return x.requireJSON(body, fields) && x.Check(webjson.ReadObject(body, fields...))
}

// readObject reads a body that is empty or a JSON object, whatever its Content-Type. Use it on
// routes that store no values, where the body cannot be meant as anything but JSON.
func (x *Exchange) readObject(fields ...webjson.Field) bool {
	body, ok := x.ReadBody(gateway.JSON)
	if !ok || len(body) == 0 {
		return ok
	}
	e := webjson.ReadObject(body, fields...)
	if e != nil && e.Code == gateway.CodeBadJSON && !webjson.LooksLikeObject(body) &&
		!x.requireJSON(body, fields) {
		return false
	}
	return x.Check(e)
}

// requireJSON refuses a body that is not declared as JSON. The error suggests the curl command that
// the client probably meant.
func (x *Exchange) requireJSON(body []byte, fields []webjson.Field) bool {
	if strings.Contains(words.Keyword(x.r.Header.Get("Content-Type")), "json") {
		if encoding, ok := x.BodyEncoding(); encoding == gateway.JSON || !ok {
			return ok
		}
	}
	if len(fields) == 0 {
		return x.Fail(gateway.NewError(gateway.CodeMediaType, "This route takes no body, but the "+
			"request has one.").Advise("Omit the body: " + x.Curl("")))
	}
	text := bytes.TrimSpace(body)
	options := fmt.Sprintf(`'{"%s":1}'`, fields[0].Name)
	switch isObject := bytes.HasPrefix(text, []byte("{")); {
	case isObject && (len(text) > 200 || !words.Printable(string(text)) ||
		bytes.ContainsRune(text, '`')):
		options = "@FILE"
	case isObject:
		options = words.Shell(string(text))
	}
	return x.Fail(gateway.NewError(gateway.CodeMediaType, "This route requires a JSON body, "+
		"but the Content-Type is not application/json.").
		Advise("Send it as JSON: " + x.Curl("--json "+options)))
}
