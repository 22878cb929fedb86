package auth

import (
	"bytes"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// A typo in one line makes a tokens file invalid. A running node must still apply the revocations
// in the other lines, and must lock out no token whose line is unchanged. But a file that is not a
// tokens file at all, or is only partly written, lacks tokens that nobody meant to revoke.

// invalidTokens is the error for an invalid tokens file. It has the parts that could be parsed.
type invalidTokens struct {
	error
	grants   map[Hash][]Grant // from the valid lines, which may contradict each other
	mistyped map[Hash]bool    // the hashes in the invalid lines
	// isTokensFile is set if a field starts with sha256:, even in a comment such as FileHeader, or
	// if only the file's encoding is at fault.
	isTokensFile bool
	// unfinished is the last line, if it is invalid and lacks a line break.
	unfinished string
}

var hashDigits = regexp.MustCompile(`[0-9a-fA-F]{64,}`)

// parseInvalidTokens parses each line of a file that ParseTokens has refused with cause.
func parseInvalidTokens(content []byte, cause error) *invalidTokens {
	file := &invalidTokens{error: cause, grants: map[Hash][]Grant{}, mistyped: map[Hash]bool{}}
	text := salvageText(content)
	for line := range splitLines(text) {
		file.unfinished = ""
		if hasHashField(line) {
			file.isTokensFile = true
		}
		fields := splitFields(line)
		if hash, grant, err := parseFields(fields); err == nil {
			file.grants[hash] = append(file.grants[hash], grant)
			continue
		}
		file.unfinished = strings.Join(fields, " ") // until another line follows
		for _, hash := range findHashes(file.unfinished) {
			file.mistyped[hash] = true
		}
	}
	if bytes.Contains(content, []byte{0}) { // UTF-16 or UTF-32
		file.allowForByteEdits(content, text)
	}
	return file
}

// findHashes returns each run of digits in a text that may be a hash.
func findHashes(text string) (hashes []Hash) {
	for _, digits := range hashDigits.FindAllString(text, -1) {
		// If a separator is missing, further digits precede or follow the hash.
		for _, candidate := range []string{digits[:64], digits[len(digits)-64:]} {
			sum, _ := hex.DecodeString(candidate)
			hashes = append(hashes, Hash(sum))
		}
	}
	return hashes
}

func hasHashField(line string) bool {
	return slices.ContainsFunc(strings.FieldsFunc(line, isSeparator), func(field string) bool {
		return strings.HasPrefix(strings.ToLower(field), "sha256:")
	})
}

// isEditOf reports whether the file is a complete tokens file, and so can revoke some of the tokens
// in force. A file that ends in the middle of a known token's only line is not complete.
func (file *invalidTokens) isEditOf(inForce Tokens) bool {
	isTokensFile := file.isTokensFile
	for hash, grant := range inForce {
		isCut := file.unfinished != "" && strings.HasPrefix(grant.lineFor(hash), file.unfinished)
		if isCut && file.grants[hash] == nil {
			return false
		}
		isTokensFile = isTokensFile || file.mistyped[hash]
	}
	return isTokensFile
}

// remaining returns the tokens that the file has not revoked, out of those in force and those of
// the last valid file. A token whose own line is invalid keeps its grant. A valid line can restrict
// or rename a grant, but the file adds no token and does not widen a grant.
func (file *invalidTokens) remaining(inForce, lastValid Tokens) Tokens {
	known := maps.Clone(lastValid)
	maps.Copy(known, inForce)
	tokens := Tokens{}
	for hash, former := range known {
		grants := file.grants[hash]
		_, isInForce := inForce[hash]
		switch {
		case slices.ContainsFunc(grants, func(g Grant) bool { return g.includes(former) }):
			tokens[hash] = former
		case len(grants) > 0:
			if common, ok := grants[0].limitedTo(former); ok {
				tokens[hash] = common
			}
		case file.mistyped[hash] && isInForce:
			tokens[hash] = former
		}
	}
	return tokens
}
