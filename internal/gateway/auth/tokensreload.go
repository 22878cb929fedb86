package auth

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
)

// revokeAfter is how long a token must have been missing or restricted in the file before that
// change takes effect. The delay is needed because a file that is rewritten in place lacks tokens
// until its writer is done, and a revocation ends streams irreversibly. Including the polls before
// and after the delay, a change still takes effect within 5 s.
const revokeAfter = 3600 * time.Millisecond

// TokensFile follows the changes of a tokens file. Its methods must not be called concurrently.
type TokensFile struct {
	path     string
	file     *Reloader[tokensContent]
	warnings *warning.Board
	changed  func(Tokens)

	inForce Tokens
	delayed map[Hash]delayedChange
}

type tokensContent struct {
	tokens Tokens
	// mayBeCut is set if the file does not end with a newline. Its last line may then be only partly
	// written, and lack the PREFIX field that restricts its token.
	mayBeCut bool
}

// delayedChange is an edit of a token's line that has been read from the file, but has not taken
// effect yet.
type delayedChange struct {
	grant Grant // the token's grant in the file; zero if the token is missing
	since time.Time
}

// LoadTokens loads a tokens file. Later, TokensFile.Run calls changed each time the tokens in force
// change.
func LoadTokens(path string, warnings *warning.Board, changed func(Tokens)) (*TokensFile, error) {
	file, err := Load(Source[tokensContent]{
		Paths: []string{path}, Warnings: warnings, Invalid: warning.TokensFileInvalid,
		Kept: "A token whose line is invalid or deleted has no role. The other former tokens stay " +
			"in force",
		Parse: func(contents [][]byte) (tokensContent, error) {
			tokens, err := ParseTokens(contents[0])
			if err != nil {
				err = fmt.Errorf("invalid tokens file %s: %w", path, err)
				return tokensContent{}, parseInvalidTokens(contents[0], err)
			}
			text := bytes.TrimRight(contents[0], "\x00") // in UTF-16LE, a zero byte follows the newline
			return tokensContent{tokens, !bytes.HasSuffix(text, []byte("\n"))}, nil
		},
	})
	if err != nil {
		return nil, err
	}
	f := &TokensFile{path: path, file: file, warnings: warnings, changed: changed}
	f.putInForce(file.Value().tokens)
	return f, nil
}

// Value returns the tokens in force.
func (f *TokensFile) Value() Tokens { return f.inForce }

// Run follows the file until done is closed.
func (f *TokensFile) Run(done <-chan struct{}) {
	poll := time.NewTicker(ReloadEvery)
	defer poll.Stop()
	for {
		select {
		case <-done:
			return
		case <-poll.C:
			f.refresh(time.Now())
		}
	}
}

// refresh rereads the file and applies its changes. A new token or a higher role takes effect at
// once, unless the file may be incomplete (mayBeCut). Any other change takes effect after
// revokeAfter. Each token has its own delay, so that later edits do not postpone a revocation.
func (f *TokensFile) refresh(now time.Time) {
	changed := f.file.Reload()
	content := f.file.Value()
	invalid, isInvalid := errors.AsType[*invalidTokens](f.file.Err())
	switch {
	case isInvalid && invalid.isEditOf(f.inForce):
		content = tokensContent{tokens: invalid.remaining(f.inForce, content.tokens)}
	case !f.file.IsCurrent() || !changed && len(f.delayed) == 0:
		return
	}
	next, delayed := maps.Clone(f.inForce), map[Hash]delayedChange{}
	for _, tokens := range []Tokens{f.inForce, content.tokens} {
		for hash := range tokens {
			former, wasKnown := f.inForce[hash]
			grant, isKnown := content.tokens[hash]
			change, ok := f.delayed[hash]
			if !ok || change.grant != grant {
				change = delayedChange{grant, now}
			}
			onlyAdds := !wasKnown ||
				grant.Name == former.Name && grant.Prefix == former.Prefix && grant.Role.Includes(former.Role)
			switch {
			case grant == former:
			case (!onlyAdds || content.mayBeCut) && now.Sub(change.since) < revokeAfter:
				delayed[hash] = change
			case isKnown:
				next[hash] = grant
			default:
				delete(next, hash)
			}
		}
	}
	if f.delayed = delayed; !maps.Equal(next, f.inForce) {
		f.putInForce(next)
		f.changed(next)
	}
}

func (f *TokensFile) putInForce(tokens Tokens) {
	f.inForce = tokens
	if len(tokens) > 0 {
		f.warnings.Clear(warning.NoTokens, "")
		return
	}
	f.warnings.Set(warning.NoTokens, "", "the tokens file "+f.path+" has no tokens, so no client "+
		"can log in: restore the file, or run `drystone token add`")
}
