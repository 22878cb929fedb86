package auth

import (
	"bytes"
	"encoding/hex"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// A typo in one line makes a tokens file invalid. The token of that line then has no role, because
// the edit may have been meant to restrict it. A running node must still apply the revocations in
// the other lines, and must lock out no token whose line is unchanged. But a file that is not a
// tokens file at all, or is only partly written, lacks tokens that nobody meant to revoke.

// invalidTokens is the error for an invalid tokens file. It has the parts that could be parsed.
type invalidTokens struct {
	error
	grants   map[Hash][]Grant // from the valid lines, which may contradict each other
	mistyped map[Hash]bool    // the hashes in the invalid lines
	damaged  map[Hash]bool    // those of them whose line has half of a surrogate pair
	// shifted has the grants of the lines that are valid, but that an inserted byte has made
	// undecodable. A name that is not ASCII is garbled. See allowForByteEdits.
	shifted map[Hash]Grant
	// isTokensFile is set if a field starts with sha256:, even in a comment such as FileHeader, or
	// if only the file's encoding is at fault.
	isTokensFile bool
	// unfinished is the last line, if it is invalid and lacks a line break.
	unfinished string
}

var hashDigits = regexp.MustCompile(`[0-9a-fA-F]{64,}`)

// parseInvalidTokens parses each line of a file that ParseTokens has refused with cause.
func parseInvalidTokens(content []byte, cause error) *invalidTokens {
	file := &invalidTokens{
		error: cause, grants: map[Hash][]Grant{}, mistyped: map[Hash]bool{}, damaged: map[Hash]bool{},
	}
	text := salvageText(content)
	isWide := bytes.Contains(content, []byte{0}) // UTF-16 or UTF-32
	for line := range splitLines(text) {
		file.unfinished = ""
		if hasHashField(line) {
			file.isTokensFile = true
		}
		fields := splitFields(line)
		isDamaged := isWide && !utf8.ValidString(line)
		if hash, grant, err := parseFields(fields); err == nil && !isDamaged {
			file.grants[hash] = append(file.grants[hash], grant)
			continue
		}
		file.unfinished = strings.Join(fields, " ") // until another line follows
		for _, hash := range findHashes(file.unfinished) {
			file.mistyped[hash] = true
			file.damaged[hash] = file.damaged[hash] || isDamaged
		}
	}
	if isWide {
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

// isEditOf reports whether the file is a tokens file, and so can revoke some of the tokens in force.
func (file *invalidTokens) isEditOf(inForce Tokens) bool {
	for hash := range inForce {
		if file.mistyped[hash] {
			return true
		}
	}
	return file.isTokensFile
}

// endsWithin reports whether the file ends in the middle of a token's only line.
func (file *invalidTokens) endsWithin(hash Hash, grant Grant) bool {
	return file.unfinished != "" && file.grants[hash] == nil &&
		strings.HasPrefix(grant.lineFor(hash), file.unfinished)
}

// remaining returns the tokens that the file has not revoked, out of those in force and those of
// the last valid file. A valid line can restrict or rename a grant, but the file adds no token and
// does not widen a grant.
func (file *invalidTokens) remaining(inForce, lastValid Tokens) Tokens {
	known := maps.Clone(lastValid)
	maps.Copy(known, inForce)
	isCut := false
	for hash, grant := range known {
		isCut = isCut || file.endsWithin(hash, grant)
	}
	tokens := Tokens{}
	for hash, former := range known {
		_, isInForce := inForce[hash]
		isMissing := file.grants[hash] == nil && !file.mistyped[hash] && !file.endsWithin(hash, former)
		if grant, ok := file.grantOf(hash, former.Name); ok {
			if common, ok := grant.limitedTo(former); ok {
				tokens[hash] = common
			}
		} else if isCut && isMissing && isInForce { // its line may follow the cut
			tokens[hash] = former
		}
	}
	return tokens
}

// grantOf returns the grant that the file gives to a token. ok is false if the token has no line,
// an invalid line, or lines that contradict each other.
func (file *invalidTokens) grantOf(hash Hash, formerName string) (_ Grant, ok bool) {
	if grant, ok := file.shifted[hash]; ok {
		isASCII := utf8.RuneCountInString(formerName) == len(formerName)
		ok = grant.Name == formerName || !isASCII
		grant.Name = formerName
		return grant, ok
	}
	grants := slices.Compact(slices.Clone(file.grants[hash]))
	if len(grants) != 1 || file.mistyped[hash] {
		return Grant{}, false
	}
	return grants[0], true
}
