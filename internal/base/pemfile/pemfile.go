// Package pemfile decodes files of certificates and keys, and follows their changes for a client.
package pemfile

import (
	"bytes"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/base/input"
)

// MaxBytes limits the size of a file, because its path may name an endless device.
const MaxBytes = 16 << 20

// ErrDamaged is the error of Decode. Its text follows the name of a file, or "it".
var ErrDamaged = errors.New("has a PEM block that is damaged or cut short")

// Decode returns the PEM blocks of a text, which may be indented, or joined from files without a
// final newline. A text without a BEGIN line has no blocks, and causes no error.
func Decode(text []byte) (blocks []*pem.Block, err error) {
	const begin = "-----BEGIN "
	lineBreaks := strings.NewReplacer("\r\n", "\n", "\r", "\n", begin, "\n"+begin)
	var clean []byte
	for line := range strings.Lines(lineBreaks.Replace(string(text))) {
		clean = append(append(clean, strings.Trim(line, " \t\n\v\f\ufeff")...), '\n')
	}
	for block, rest := pem.Decode(clean); block != nil; block, rest = pem.Decode(rest) {
		blocks = append(blocks, block)
	}
	// pem.Decode skips a damaged block, which would silently drop one of several CAs.
	if bytes.Count(clean, []byte(begin)) > len(blocks) {
		return nil, ErrDamaged
	}
	return blocks, nil
}

// Follow reads and parses the file at path, which may be a pipe. Its error is the error of parse,
// or an *fs.PathError if the file cannot be read.
//
// The returned function reads the file again at each call, and returns the last value that parse
// has accepted. It is safe for concurrent use. A client calls it for each connection, because it
// has no loop that could poll the file, as a node does with an auth.Reloader.
func Follow[T any](
	path string, parse func(content []byte, isReload bool) (T, error),
) (current func() T, err error) {
	content, err := input.ReadFile(path, MaxBytes)
	if err != nil {
		return nil, err
	}
	value, err := parse(content, false)
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	return func() T {
		mu.Lock()
		defer mu.Unlock()
		if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
			return value // a pipe can be read only once
		}
		latest, err := input.ReadFile(path, MaxBytes)
		if err != nil || bytes.Equal(latest, content) {
			return value
		}
		if parsed, err := parse(latest, true); err == nil {
			content = latest
			value = parsed
		}
		return value
	}, nil
}
