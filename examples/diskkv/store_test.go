package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"

	"github.com/drystone-store/drystone"
)

// The loop ends with an open transaction, which must neither be committed nor block db.Close.
func TestCloseAfterFail(t *testing.T) {
	dir := t.TempDir()
	s := openStore(filepath.Join(dir, "values.db"))
	commands, err := drystone.OpenDiskLog(drystone.Options{ID: 1, Dir: filepath.Join(dir, "log")}, nil)
	must(err)
	defer commands.Close()
	closed := make(chan error, 1)
	go func() {
		s.apply(commands)
		closed <- s.db.Close()
	}()
	must(commands.Sync(t.Context()))
	must(s.db.Update(func(tx *bolt.Tx) error { // bbolt cannot put a value in place of a bucket
		_, err := tx.Bucket(values).CreateBucket([]byte("broken"))
		return err
	}))
	batch := [][]byte{[]byte("PUT\na\n1"), []byte("PUT\nbroken\n1")}
	if replies, err := commands.ProposeBatch(t.Context(), "", batch); err == nil {
		t.Fatalf("the batch gets the replies %q", replies)
	}
	if err := commands.Node().Wait(); !errors.Is(err, bolterrors.ErrIncompatibleValue) {
		t.Errorf("the node stops with %v", err)
	}
	select {
	case err := <-closed:
		must(err)
	case <-time.After(time.Minute):
		t.Fatal("db.Close does not return")
	}
	s = openStore(s.path)
	defer s.db.Close()
	if value := s.get("a"); value != nil {
		t.Errorf("the database has %q from half a batch", value)
	}
}

func TestRestoreFailsAtAReadError(t *testing.T) {
	s := openStore(filepath.Join(t.TempDir(), "values.db"))
	defer func() { must(s.db.Close()) }()
	must(s.restore(strings.NewReader(""), []byte("old")))
	whole, err := os.ReadFile(s.path)
	must(err)
	for _, size := range []int{0, len(whole) / 2, len(whole)} {
		cut := io.MultiReader(bytes.NewReader(whole[:size]), iotest.ErrReader(io.ErrUnexpectedEOF))
		err := s.restore(cut, []byte("new"))
		if !errors.Is(err, io.ErrUnexpectedEOF) || string(s.position()) != "old" {
			t.Errorf("a stream that fails after %d bytes gives %v, and the position %q", size, err,
				s.position())
		}
	}
}

func TestRestoreKeepsDataWithoutPosition(t *testing.T) {
	for _, bucket := range [][]byte{values, []byte("accounts")} {
		s := openStore(filepath.Join(t.TempDir(), "values.db"))
		must(s.db.Update(func(tx *bolt.Tx) error {
			b, err := tx.CreateBucketIfNotExists(bucket)
			must(err)
			return b.Put([]byte("a"), []byte("1"))
		}))
		err := s.restore(strings.NewReader(""), []byte("new"))
		if err == nil || !strings.Contains(err.Error(), "no position") {
			t.Fatalf("with data in %s, restore returns %v", bucket, err)
		}
		if value := s.read(bucket, []byte("a")); string(value) != "1" || s.position() != nil {
			t.Errorf("%s has the value %q, and the position is %q", bucket, value, s.position())
		}
		must(s.db.Close())
	}
}

func TestInterruptedFirstRestoreIsRepeated(t *testing.T) {
	s := openStore(filepath.Join(t.TempDir(), "values.db"))
	defer func() { must(s.db.Close()) }()
	if s.restore(iotest.ErrReader(io.ErrUnexpectedEOF), []byte("new")) == nil {
		t.Fatal("restore ignores a read error")
	}
	must(os.WriteFile(s.path+".new", []byte("left by a crash"), 0o600))
	if err := s.restore(strings.NewReader(""), []byte("new")); err != nil {
		t.Errorf("the second restore returns %v", err)
	}
}

func TestGuideShowsThisLoop(t *testing.T) {
	guide, err := os.ReadFile("../../docs/guides/service-disk.md")
	must(err)
	source, err := os.ReadFile("store.go")
	must(err)
	_, loop, _ := strings.Cut(string(guide), "```go\n")
	loop, _, _ = strings.Cut(loop, "```")
	if !strings.Contains(loop, "Committed()") || !strings.Contains(string(source), loop) {
		t.Errorf("store.go lacks the loop of the guide:\n%s", loop)
	}
}
