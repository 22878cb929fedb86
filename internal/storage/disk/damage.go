package disk

import (
	"errors"
	"fmt"
	"io/fs"
)

// DamageError says that a file does not have the content that was made durable in it. An
// interrupted write is no damage. A node with a damaged file must not serve what is left.
type DamageError struct {
	File   string // the file's name in its directory
	Offset int64  // bytes from the file's start to the first that is wrong, or to its record
	Detail string // what is wrong, in words

	// Unknown is set if the checksum is right, but the content cannot be decoded. A newer release may
	// have written the file, so it is not repaired.
	Unknown bool
}

func (e *DamageError) Error() string {
	return fmt.Sprintf("%s is damaged at byte %d: %s", e.File, e.Offset, e.Detail)
}

// Missing returns a *DamageError if err is that of a file that does not exist, and otherwise err.
func Missing(name string, err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return &DamageError{File: name, Detail: "the file is missing"}
	}
	return err
}

// Place is a part of a file.
type Place struct {
	File   string
	Offset int64
	Length int64
}

func (p Place) String() string { return fmt.Sprintf("%s [%d:+%d]", p.File, p.Offset, p.Length) }
