package storage

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
)

// ServiceName is the file with the name of the application whose data a directory holds. It is not
// part of the identity, which release 0.2 must still be able to read.
const ServiceName = "service"

// ReadService returns the name of the application that a directory belongs to, or "" if it is not
// recorded, as in the directories of releases 0.1 and 0.2.
func ReadService(dir disk.Dir) string {
	name, _ := readFile(dir, ServiceName, 1<<10)
	return strings.TrimSpace(string(name))
}

// SaveService records the name of the application that a directory belongs to.
func SaveService(dir disk.Dir, name string) error {
	return replaceFile(dir, ServiceName, []byte(name+"\n"))
}

// readFile returns at most the first maxBytes of a file.
func readFile(dir disk.Dir, name string, maxBytes int64) ([]byte, error) {
	file, err := dir.OpenRead(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil, err
	}
	b := make([]byte, min(size, maxBytes))
	if n, err := file.ReadAt(b, 0); n < len(b) {
		return nil, err
	}
	return b, nil
}

// replaceFile writes a small file durably. After a crash it has the old content or the new.
func replaceFile(dir disk.Dir, name string, content []byte) error {
	temp := name + ".tmp"
	if err := removeFiles(dir, temp); err != nil {
		return err
	}
	file, err := dir.Create(temp)
	if err != nil {
		return err
	}
	if _, err = file.WriteAt(content, 0); err == nil {
		err = file.Datasync()
	}
	if closeErr := file.Close(); err == nil {
		err = closeErr
	}
	if err == nil {
		err = dir.Rename(temp, name)
	}
	if err == nil {
		err = dir.Sync()
	}
	return err
}

// removeFiles removes the named files, and ignores any that do not exist.
func removeFiles(dir disk.Dir, names ...string) error {
	for _, name := range names {
		if err := dir.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
