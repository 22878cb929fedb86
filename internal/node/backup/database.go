package backup

import (
	"github.com/drystone-store/drystone/internal/core/statemachine"
	"github.com/drystone-store/drystone/internal/storage"
)

// NeedsDatabase reports whether the snapshot of src lacks the state, and only refers to the
// database of a program that uses drystone.OpenDiskLog. src must have been read from a data
// directory.
func NeedsDatabase(src *storage.Source) bool {
	if src.Content == nil {
		return false
	}
	content, err := src.Content()
	if err != nil {
		return false // the next read of src reports the error
	}
	defer content.Close()
	return statemachine.IsReference(content)
}
