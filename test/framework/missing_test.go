package framework

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// emptyDirectory deletes all files under a running node, and gives it the time to notice.
func (b *bubble) emptyDirectory(dir string) {
	time.Sleep(time.Millisecond) // until the node is idle
	paths, _ := filepath.Glob(filepath.Join(dir, "*"))
	for _, path := range paths {
		b.must(os.Remove(path))
	}
	time.Sleep(15 * time.Second)
}

// storePositions runs a loop whose replies are long enough for the journal. The result closes the
// log, and returns the last position.
func storePositions(log *drystone.Log) (stop func() []byte) {
	last := make(chan []byte, 1)
	go func() {
		var position []byte
		for e := range log.Committed() {
			if e.Restore != nil {
				io.Copy(io.Discard, e.Restore)
			}
			if e.Command != nil {
				e.Reply(make([]byte, 4<<10))
			}
			position = bytes.Clone(e.Position())
		}
		last <- position
	}()
	return func() []byte {
		log.Close()
		return <-last
	}
}

func proposeOne(b *bubble, log *drystone.Log) error {
	_, err := log.Propose(within(b.T, 10*time.Second), []byte("x"))
	return err
}

func TestMissingFilesOfADiskLog(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1)
		log := b.openDisk(o, nil)
		stop := storePositions(log)
		b.must(proposeOne(b, log))
		b.emptyDirectory(o.Dir)
		b.must(proposeOne(b, log))

		log = b.openDisk(o, stop())
		storePositions(log)
		b.must(proposeOne(b, log))
	})
}

func TestMissingFilesIncludeTheDatabase(t *testing.T) {
	inBubble(t, func(b *bubble) {
		o := b.options(1, 1)
		b.must(os.WriteFile(filepath.Join(o.Dir, "state.db"), nil, 0o600))
		log := b.openDisk(o, nil)
		storePositions(log)
		b.must(proposeOne(b, log))
		b.emptyDirectory(o.Dir)
		if err := proposeOne(b, log); err == nil || !strings.Contains(err.Error(), "database") {
			b.Errorf("a write has the error %v", err)
		}
	})
}
