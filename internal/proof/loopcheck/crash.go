package loopcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/service/application"
)

const (
	// maxImageBytes limits the files that are copied. Some databases preallocate gigabytes.
	maxImageBytes = 32 << 20
	// imageAttempts limits the attempts to copy files that the program keeps changing.
	imageAttempts = 5
)

// watchedLoop calls a replica's beforePosition whenever the loop calls Entry.Position.
type watchedLoop struct {
	application.LogLoop
	replica *replica
}

func (l watchedLoop) Deliver(task application.LogTask) []byte {
	if position := task.Position; position != nil {
		task.Position = func(reply []byte) []byte {
			if f := l.replica.beforePosition; f != nil {
				f()
			}
			return position(reply)
		}
	}
	return l.LogLoop.Deliver(task)
}

// crash applies the log up to count commands. It then restarts the replica as if it had been killed
// when its loop called Entry.Position after the last of those commands.
//
// A goroutine cannot be killed. So crash copies the files at that moment, lets the program end in
// an orderly way, and puts the copy in place of its files.
func (r *replica) crash(count int) {
	durable, image := r.durable, r.dir+".image"
	defer os.RemoveAll(image)
	for r.err == nil && r.applied < count-1 {
		r.applyNext()
	}
	if r.err != nil {
		return
	}
	var err error
	r.beforePosition = func() {
		r.beforePosition = nil
		err = copyImage(image, r.dir)
	}
	r.applyTo(count)
	r.stop()
	if r.err != nil {
		return
	}
	if err != nil {
		r.checker.note("CheckLoop restarts a copy in place of killing it, because it cannot copy " +
			"its files: " + words.File(err))
	} else if err := errors.Join(os.RemoveAll(r.dir), os.Rename(image, r.dir)); err != nil {
		r.fail("CheckLoop cannot replace the files in Copy.Dir", err)
	}
	r.durable = durable
	r.start()
}

// copyImage copies a directory as it is at one moment.
func copyImage(to, from string) error {
	for range imageAttempts {
		before, size := listFiles(from)
		if size > maxImageBytes {
			return fmt.Errorf("they have more than %s", words.Size(maxImageBytes))
		}
		err := errors.Join(os.RemoveAll(to), os.CopyFS(to, os.DirFS(from)))
		if after, _ := listFiles(from); after == before {
			return err
		}
	}
	return errors.New("they keep changing")
}

// listFiles returns the names, sizes and times of the files below a directory, and their total
// size.
func listFiles(dir string) (list string, size int64) {
	_ = filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil { // the file may have been removed meanwhile
			list += fmt.Sprintln(path, info.Size(), info.ModTime().UnixNano())
			size += info.Size()
		}
		return nil
	})
	return list, size
}
