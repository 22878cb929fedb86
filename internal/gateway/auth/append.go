package auth

import (
	"bytes"
	"encoding/binary"
	"io"
	"os"
	"syscall"
	"unicode/utf16"

	"github.com/drystone-store/drystone/internal/base/charset"
	"github.com/drystone-store/drystone/internal/base/input"
)

// AddToken creates a token for grant, which must be valid, appends its line to the tokens file at
// path, and passes the token to deliver. It creates a missing file with mode 0600, and refuses a
// file that nodes could not parse. If deliver fails, the line is removed again. Concurrent calls
// are serialized by a lock on the file.
func AddToken(path string, grant Grant, deliver func(token string) error) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && !info.Mode().IsRegular() {
		return errNotRegular
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return err
	}
	content, err := input.Read(f, MaxFileBytes)
	if err != nil {
		return err
	}
	if _, err := ParseTokens(content); err != nil {
		return err
	}
	token := NewToken()
	err = writeDurably(f, continuation(content, grant.Line(token)))
	if err == nil {
		err = deliver(token)
	}
	if err != nil {
		_ = f.Truncate(int64(len(content))) // if this fails, the line is harmless: nobody has its token
	}
	return err
}

// syncedWriter is the part of os.File that writeDurably needs.
type syncedWriter interface {
	io.Writer
	Sync() error
}

// writeDurably returns nil only if data is on the disk.
func writeDurably(f syncedWriter, data []byte) error {
	if _, err := f.Write(data); err != nil {
		return err
	}
	return f.Sync()
}

// continuation returns the bytes to append to content, a valid tokens file, to add line to it. The
// bytes are in the file's encoding.
func continuation(content []byte, line string) (added []byte) {
	switch text, _ := charset.ToUTF8(content); {
	case len(text) == 0:
		line = FileHeader + line
	case !bytes.HasSuffix(text, []byte("\n")):
		line = "\n" + line
	}
	var order binary.AppendByteOrder
	switch charset.EncodingOf(content) {
	case "UTF-16LE":
		order = binary.LittleEndian
	case "UTF-16BE":
		order = binary.BigEndian
	default:
		return []byte(line)
	}
	for _, unit := range utf16.Encode([]rune(line)) {
		added = order.AppendUint16(added, unit)
	}
	return added
}
