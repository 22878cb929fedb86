package web

import (
	"strconv"
	"strings"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway"
)

// These headers identify a request within a client session.
const (
	headerSession = "Drystone-Session"
	headerSeq     = "Drystone-Seq"
	headerAck     = "Drystone-Ack"
)

// BeginWrite reads the headers of a write: its timeout, and the session or idempotency key that
// deduplicates it. Call it before reading the body, so that a client need not upload a request that
// will be refused.
func (x *Exchange) BeginWrite() bool { return x.Begin() && x.readSession() && x.readKey() }

// readSession reads the session headers, if there are any.
func (x *Exchange) readSession() bool {
	var numbers [3]uint64
	given := false
	for i, name := range [...]string{headerSession, headerSeq, headerAck} {
		values, minimum := x.r.Header[name], uint64(1)
		if len(values) == 0 {
			continue
		}
		if given = true; name == headerAck {
			minimum = 0
		}
		n, err := strconv.ParseUint(values[0], 10, 64)
		if err != nil || len(values) > 1 || n < minimum {
			return x.Failf(gateway.CodeBadRequest, "The header %s is %s; it must be an integer of at least "+
				"%d, given once.", name, words.Quote(values[0]), minimum)
		}
		numbers[i] = n
	}
	switch session, seq, ack := numbers[0], numbers[1], numbers[2]; {
	case !given:
		return true
	case session == 0 || seq == 0:
		return x.Failf(gateway.CodeBadRequest, "A request in a session needs both Drystone-Session and "+
			"Drystone-Seq. Drystone-Ack is optional.")
	default:
		return x.Check(x.Call.SetSession(session, seq, ack))
	}
}

// readKey reads the Idempotency-Key header, if there is one.
func (x *Exchange) readKey() bool {
	values := x.r.Header["Idempotency-Key"]
	if len(values) == 0 {
		return true
	}
	key, ok := parseKey(values[0])
	if !ok || len(values) > 1 {
		return x.Failf(gateway.CodeBadKey, "The Idempotency-Key is %s; it must be 1 to %d visible ASCII "+
			"characters, with or without quotes, in a single header.",
			words.Quote(strings.Join(values, ", ")), gateway.MaxIdempotencyKeyBytes)
	}
	return x.Check(x.Call.SetIdempotencyKey(key))
}

// parseKey parses an idempotency key, which is either a quoted string (RFC 9651) or bare text. Both
// forms name the same key.
func parseKey(s string) (key string, ok bool) {
	if key, ok = s, true; strings.HasPrefix(s, `"`) {
		key, ok = unquoteKey(s)
	}
	if !ok || !gateway.ValidIdempotencyKey(key) {
		return "", false
	}
	return key, true
}

// unquoteKey removes the quotes around an idempotency key, and resolves its escapes. A backslash
// may only escape a quote or a backslash.
func unquoteKey(s string) (string, bool) {
	if len(s) > 2*gateway.MaxIdempotencyKeyBytes+2 {
		return "", false
	}
	if key, ok := strings.CutSuffix(s[1:], `"`); ok && !strings.ContainsAny(key, `"\`) {
		return key, true
	}
	out := make([]byte, 0, len(s))
	for i := 1; i < len(s); i++ {
		switch c := s[i]; c {
		case '"':
			return string(out), i == len(s)-1
		case '\\':
			if i++; i == len(s) || (s[i] != '"' && s[i] != '\\') {
				return "", false
			}
			out = append(out, s[i])
		default:
			out = append(out, c)
		}
	}
	return "", false
}
