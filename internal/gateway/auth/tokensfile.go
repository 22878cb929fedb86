package auth

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"net/url"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/operation"
)

// FileHeader is the comment at the top of a new tokens file.
const FileHeader = "# NAME ROLE sha256:HEX [PREFIX]. To revoke a token, delete its line.\n"

// MaxNameBytes is the maximum length of a token's name.
const MaxNameBytes = 255

// Grant is what a token allows.
type Grant struct {
	// Name is the token's name. The idempotency keys, sessions and request IDs of the token's requests
	// belong to this name.
	Name   string
	Role   operation.Role
	Prefix string // if not empty, only object names that start with it may be used
}

// Tokens is the content of a tokens file.
type Tokens map[Hash]Grant

// Digest returns 16 hexadecimal digits that are equal for files with the same tokens and grants,
// whatever their order, comments and encoding. No token or hash can be derived from it.
func (t Tokens) Digest() string {
	lines := make([]string, 0, len(t))
	for hash, g := range t {
		lines = append(lines, fmt.Sprintf("%x %q %s %q", hash, g.Name, g.Role, g.Prefix))
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}

// Validate returns an error if the grant cannot be written to a tokens file. The error quotes no
// field, because a token may have been pasted into it.
func (g Grant) Validate() error {
	switch {
	case g.Name == "" || len(g.Name) > MaxNameBytes:
		return fmt.Errorf("the name must have 1 to %d bytes", MaxNameBytes)
	case isComment(g.Name) || !words.Printable(g.Name) || strings.ContainsFunc(g.Name, isSeparator):
		return errors.New("the name must be UTF-8 without spaces or control characters, and must " +
			"not start with #, ; or //")
	case !slices.Contains(operation.TokenRoles, g.Role):
		return errors.New("the role must be metrics, backup, read, write or admin")
	case g.Role == operation.Admin && g.Prefix != "":
		return errors.New("an admin token cannot have a prefix")
	case g.Role == operation.BackupAgent && g.Prefix != "":
		return errors.New("a backup token cannot have a prefix, because a backup has all data")
	}
	return nil
}

// limitedTo returns g without anything that other does not allow. ok is false if the two have no
// role or no prefix in common.
func (g Grant) limitedTo(other Grant) (_ Grant, ok bool) {
	if g.Role.Includes(other.Role) {
		g.Role = other.Role
	}
	if strings.HasPrefix(other.Prefix, g.Prefix) {
		g.Prefix = other.Prefix
	}
	return g, other.Role.Includes(g.Role) && strings.HasPrefix(g.Prefix, other.Prefix)
}

// Line returns the line of a tokens file, with its newline, that gives the grant to a token. The
// grant must be valid.
func (g Grant) Line(token string) string { return g.lineFor(HashOf(token)) }

func (g Grant) lineFor(hash Hash) string {
	line := fmt.Sprintf("%s %s sha256:%x", g.Name, g.Role, hash)
	if g.Prefix != "" {
		line += " " + strings.ReplaceAll(url.PathEscape(g.Prefix), "%2F", "/")
	}
	return line + "\n"
}

// RoleNamed returns the role with the given name, ignoring letter case. It returns 0 if the name is
// not that of a role in operation.TokenRoles.
func RoleNamed(name string) operation.Role {
	for _, role := range operation.TokenRoles {
		if words.Keyword(name) == role.String() {
			return role
		}
	}
	return 0
}

// ParseTokens parses a tokens file in UTF-8 or UTF-16. An error names the line, and never quotes
// it.
func ParseTokens(content []byte) (Tokens, error) {
	text, err := charset.ToUTF8(content)
	if err != nil {
		return nil, err
	}
	isUTF16 := charset.EncodingOf(content) != ""
	tokens, lineOf := Tokens{}, map[Hash]int{}
	number := 0
	for line := range splitLines(text) {
		number++
		if isUTF16 && !utf8.ValidString(line) { // the damage could become part of a prefix
			return nil, fmt.Errorf("line %d is not valid UTF-16: save the file as UTF-8", number)
		}
		fields := splitFields(line)
		if len(fields) == 0 {
			continue
		}
		hash, grant, err := parseFields(fields)
		if err != nil {
			return nil, fmt.Errorf("line %d: %w", number, err)
		}
		if earlier, ok := tokens[hash]; ok && earlier != grant {
			return nil, fmt.Errorf("line %d: line %d has the same hash with another name, role or prefix",
				number, lineOf[hash])
		}
		tokens[hash], lineOf[hash] = grant, number
	}
	return tokens, nil
}

// splitLines returns the lines of a tokens file. The last line is empty if the file ends with a line
// break.
func splitLines(text []byte) iter.Seq[string] {
	lineBreaks := strings.NewReplacer("\r\n", "\n", "\r", "\n")
	return strings.SplitSeq(lineBreaks.Replace(string(text)), "\n")
}

// splitFields returns the fields of a line, without its comment. After the first field, only # can
// begin a comment, because a prefix may start with ; or //.
func splitFields(line string) []string {
	fields := strings.FieldsFunc(line, isSeparator)
	if len(fields) > 0 && isComment(fields[0]) {
		return nil
	}
	if n := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); n >= 0 {
		return fields[:n]
	}
	return fields
}

// isComment reports whether a line whose first field is first is a comment.
func isComment(first string) bool {
	return first[0] == '#' || first[0] == ';' || strings.HasPrefix(first, "//")
}

// isSeparator reports whether r separates the fields of a line. The byte order mark counts as a
// separator, because it can appear at the start of a line if files were concatenated.
func isSeparator(r rune) bool { return unicode.IsSpace(r) || r == '\ufeff' }

func parseFields(fields []string) (hash Hash, grant Grant, err error) {
	if len(fields) < 3 || len(fields) > 4 {
		return hash, grant, fmt.Errorf("expected NAME ROLE sha256:HEX [PREFIX], but found %s",
			words.Plural(len(fields), "field"))
	}
	digits, ok := strings.CutPrefix(strings.ToLower(fields[2]), "sha256:")
	sum, err := hex.DecodeString(digits)
	if !ok || err != nil || len(sum) != len(hash) {
		return hash, grant, errors.New("the third field must be sha256: and the 64 hexadecimal " +
			"digits of the token's hash")
	}
	grant = Grant{Name: fields[0], Role: RoleNamed(fields[1])}
	if len(fields) == 4 {
		if grant.Prefix, err = url.PathUnescape(fields[3]); err != nil {
			return hash, grant, errors.New("the prefix must be percent-encoded: write % as %25")
		}
	}
	return Hash(sum), grant, grant.Validate()
}
