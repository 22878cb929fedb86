package redis

import (
	"crypto/sha1"
	"encoding/hex"
	"strings"

	"github.com/drystone-store/drystone/internal/base/resp"
)

// Subject identifies a command in reports for the operator, without including the command's values.
// Its strings are short, and may be empty.
type Subject struct {
	Script string // the digest of the command's script
	Key    string // the command's first key
}

// FindSubject returns the subject of a command. The slice a holds the command's name and
// arguments, which may be truncated (the Head of a resp.DroppedError).
func (c *Command) FindSubject(a [][]byte) (s Subject) {
	first := int(c.Keys.First)
	switch {
	case len(a) < 3:
	case c.Name == "script|load":
		s.Script = DigestOf(a[2])
	case strings.HasPrefix(c.Name, "eval"):
		if strings.HasPrefix(c.Name, "evalsha") {
			s.Script = Lowered(a[1])
		} else if len(a[1]) != resp.HeadBytes { // skip a text that may have been truncated
			s.Script = DigestOf(a[1])
		}
		if keys, _ := ParseInteger(a[2]); keys > 0 {
			first = 3
		}
	}
	if 0 < first && first < len(a) {
		s.Key = Excerpt(a[first])
	} else if c.findKeys != nil && c.Takes(len(a)) {
		if keys := c.findKeys(a[c.NameWords():]); len(keys) > 0 {
			s.Key = Excerpt(keys[0])
		}
	}
	return s
}

// DigestOf returns the name of a script: the SHA-1 of its text, in lower-case hexadecimal.
func DigestOf(text []byte) string {
	sum := sha1.Sum(text)
	return hex.EncodeToString(sum[:])
}
