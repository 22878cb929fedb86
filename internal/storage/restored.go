package storage

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/drystone-store/drystone/internal/storage/disk"
	"github.com/drystone-store/drystone/internal/storage/snapshot"
	"github.com/drystone-store/drystone/internal/storage/wal"
	"github.com/drystone-store/drystone/raft"
)

// A restored directory holds the data with which a new cluster begins. Its identity has an Origin
// but no cluster, and the data is in two files of the snapshot format. Once its node has formed a
// cluster, the node replays both files, begins its log with the result (Store.Replay), and removes
// them.
//
// Both files have the same snapshot metadata. Their contents are:
//
//   - restored-state: the replicated state. If the metadata has index 0, there is no state, and the
//     voters in the metadata are the old cluster's first members.
//   - restored-log: the entries after it, each: kind (1), term (8), length (4), data.
const (
	restoredState = "restored-state" // Source.Snapshot and Source.Content
	restoredLog   = "restored-log"   // Source.Entries

	restoredEntryBytes = 1 + 8 + 4 // kind, term and length, before the data
)

// The commands that Identity.Unfinished can name.
const (
	unfinishedRestore = "restore"
	unfinishedRecover = "recover"
)

// UnfinishedError means that the command that was writing a restored directory was interrupted.
type UnfinishedError struct {
	Command string // restore or recover
	Origin  Origin // set only for recover
}

func (e *UnfinishedError) Error() string {
	return "the data directory is incomplete, because `" + e.Command + "` was interrupted"
}

// NotEmptyError means that a directory cannot be restored into, because it holds data.
type NotEmptyError struct {
	File   string // one of its files
	Origin Origin // set if the directory holds restored data that no node has used
}

func (e *NotEmptyError) Error() string {
	if !e.Origin.IsZero() {
		return "the directory already holds the restored data of " + e.Origin.String()
	}
	return "the directory is not empty: it contains " + e.File
}

// RestoredDataError means that a node cannot use the restored data in its directory. It
// deliberately has no Unwrap method, so that damage in this data is not mistaken for a member's
// damage, which the peers could repair.
type RestoredDataError struct {
	Origin Origin
	Cause  error
}

func (e *RestoredDataError) Error() string {
	return fmt.Sprintf("cannot use the restored data of %s: %v", e.Origin, e.Cause)
}

// WriteRestored makes an empty directory a restored one, and returns the origin of its data. It
// reads the source's content first, then its entries, each once. If the directory holds data, the
// error is a *NotEmptyError. After any other error, it removes what it wrote. After a crash no node
// starts on the directory, and WriteRestored can be called again.
func WriteRestored(dir disk.Dir, src Source) (Origin, error) {
	if err := CheckEmpty(dir); err != nil {
		return Origin{}, err
	}
	err := SaveIdentity(dir, Identity{Unfinished: unfinishedRestore})
	if err == nil {
		err = removeFiles(dir, ServiceName)
	}
	if err == nil && src.Service != "" {
		err = SaveService(dir, src.Service)
	}
	var origin Origin
	if err == nil {
		origin, err = saveSource(dir, src)
	}
	if err != nil {
		// Remove the identity last, because it marks the other files as unfinished.
		written := []string{restoredState, restoredLog, ServiceName}
		for _, name := range written {
			written = append(written, name+".tmp")
		}
		if removeFiles(dir, written...) == nil && dir.Sync() == nil {
			_ = removeFiles(dir, identityName, identityTemp)
		}
		return Origin{}, err
	}
	return origin, SaveIdentity(dir, Identity{Origin: origin})
}

// CheckEmpty returns a *NotEmptyError unless WriteRestored may write into a directory: it has no
// files, or only those of an interrupted restore, or of a node that never got into a cluster.
func CheckEmpty(dir disk.Dir) error {
	names, err := dir.List()
	if err != nil {
		return err
	}
	id, err := examine(dir)
	if id.Unfinished == unfinishedRestore {
		return nil
	}
	unused := errors.Is(err, fs.ErrNotExist) || err == nil && id.Cluster == "" && !id.Restored()
	names = slices.DeleteFunc(names, func(name string) bool {
		name = strings.TrimSuffix(name, ".tmp")
		return name == disk.LockName || unused && (name == identityName || name == wal.MarkName)
	})
	switch {
	case len(names) == 0:
		return nil
	case err == nil && id.Restored():
		return &NotEmptyError{File: names[0], Origin: id.Origin}
	}
	return &NotEmptyError{File: names[0]}
}

// writerFunc adapts a function to io.WriterTo. Its WriteTo always returns a count of 0.
type writerFunc func(io.Writer) error

func (f writerFunc) WriteTo(w io.Writer) (int64, error) { return 0, f(w) }

// saveSource writes the two files of a restored directory.
func saveSource(dir disk.Dir, src Source) (Origin, error) {
	o := Origin{src.Cluster, src.Snapshot.LastIncludedIndex, src.Snapshot.LastIncludedTerm}
	if id, err := hex.DecodeString(o.Cluster); err != nil || len(id) != 16 {
		return o, fmt.Errorf("the cluster ID %q is not 32 hexadecimal digits", o.Cluster)
	}
	assert((src.Content == nil) == (o.Index == 0), "storage: a snapshot has content and an index")
	err := snapshot.SaveAs(dir, restoredState, src.Snapshot, writerFunc(func(w io.Writer) error {
		if src.Content == nil {
			return nil
		}
		content, err := src.Content()
		if err != nil {
			return err
		}
		defer content.Close()
		_, err = io.Copy(w, content)
		return err
	}))
	if err != nil {
		return o, err
	}
	err = snapshot.SaveAs(dir, restoredLog, src.Snapshot, writerFunc(func(w io.Writer) error {
		if src.Entries == nil {
			return nil
		}
		for e, err := range src.Entries {
			if err != nil {
				return err
			}
			if e.Index != o.Index+1 || e.Term < o.Term {
				return fmt.Errorf("entry %d of term %d cannot follow entry %d of term %d",
					e.Index, e.Term, o.Index, o.Term)
			}
			o.Index, o.Term = e.Index, e.Term
			head := binary.LittleEndian.AppendUint64([]byte{byte(e.Kind)}, uint64(e.Term))
			if _, err := w.Write(binary.LittleEndian.AppendUint32(head, uint32(len(e.Data)))); err != nil {
				return err
			}
			if _, err := w.Write(e.Data); err != nil {
				return err
			}
		}
		return nil
	}))
	return o, err
}

// HasRestored reports whether a directory has restored data that its node has yet to replay.
func HasRestored(dir disk.Dir) bool {
	held, _ := HoldsRestored(dir)
	return held
}

// HoldsRestored is like HasRestored, and returns an error if it cannot list the directory.
func HoldsRestored(dir disk.Dir) (bool, error) {
	names, err := dir.List()
	return slices.Contains(names, restoredState) || slices.Contains(names, restoredLog), err
}

// OpenRestored returns the data of a restored directory, without its Cluster. Content and Entries
// can be read any number of times, and report a *disk.DamageError when they reach damage.
func OpenRestored(dir disk.Dir) (Source, error) {
	open := func(name string) (raft.SnapshotMeta, io.ReadCloser, error) {
		meta, content, err := snapshot.OpenAs(dir, name)
		if errors.Is(err, fs.ErrNotExist) {
			err = &disk.DamageError{File: name, Detail: "the file is missing"}
		}
		return meta, content, err
	}
	meta, content, err := open(restoredState)
	if err != nil {
		return Source{}, err
	}
	content.Close()
	src := Source{Service: ReadService(dir), Snapshot: meta}
	if meta.LastIncludedIndex > 0 {
		src.Content = func() (io.ReadCloser, error) {
			_, content, err := open(restoredState)
			return content, err
		}
	}
	src.Entries = func(yield func(raft.Entry, error) bool) {
		_, content, err := open(restoredLog)
		if err != nil {
			yield(raft.Entry{}, err)
			return
		}
		defer content.Close()
		r := bufio.NewReader(content)
		for index := meta.LastIncludedIndex + 1; ; index++ {
			e, err := readRestoredEntry(r, index)
			if err == io.EOF || !yield(e, err) || err != nil {
				return
			}
		}
	}
	return src, nil
}

// readRestoredEntry reads the next entry. The error is io.EOF if there is none.
func readRestoredEntry(r io.Reader, index raft.Index) (raft.Entry, error) {
	var head [restoredEntryBytes]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return raft.Entry{}, err
	}
	size := int64(binary.LittleEndian.Uint32(head[9:]))
	var data bytes.Buffer // not preallocated, because a damaged size could be huge
	if _, err := io.CopyN(&data, r, min(size, wal.MaxEntryBytes)); err != nil {
		if err == io.EOF {
			err = io.ErrUnexpectedEOF
		}
		return raft.Entry{}, err
	}
	return raft.Entry{
		Index: index, Term: raft.Term(binary.LittleEndian.Uint64(head[1:])),
		Kind: raft.EntryKind(head[0]), Data: data.Bytes(),
	}, nil
}

// verifyRestored reads both files of a restored directory to their ends.
func verifyRestored(dir disk.Dir) error {
	for _, name := range []string{restoredState, restoredLog} {
		_, content, err := snapshot.OpenAs(dir, name)
		if errors.Is(err, fs.ErrNotExist) {
			return &disk.DamageError{File: name, Detail: "the file is missing"}
		} else if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, content)
		content.Close()
		if err != nil {
			return err
		}
	}
	return nil
}

// Replay turns the directory's restored data, if it has any, into the beginning of its log, and
// removes that data. log is the Raft state that Open has returned, and the result replaces it. If
// the log is still empty, Replay calls replay, which must apply the data and return a snapshot of
// the result. After a crash, the next start continues the work.
func (s *Store) Replay(
	id Identity, log raft.Restored, replay func(Source) (raft.SnapshotMeta, io.WriterTo, error),
) (raft.Restored, error) {
	if id.Origin.IsZero() {
		return log, nil
	}
	if held, err := HoldsRestored(s.dir); !held {
		return log, err
	}
	// Skip the replay if this node has joined the cluster instead of founding it (Admitted > 0),
	// because it then copies the same data from the leader.
	if log.Snapshot.LastIncludedIndex == 0 && id.Admitted == 0 {
		src, err := OpenRestored(s.dir)
		if err != nil {
			return log, &RestoredDataError{id.Origin, err}
		}
		meta, state, err := replay(src)
		if err != nil {
			return log, &RestoredDataError{id.Origin, err}
		}
		log = raft.Restored{Hard: raft.HardState{CurrentTerm: meta.LastIncludedTerm}, Snapshot: meta}
		if _, err := s.SaveSnapshot(meta, state); err != nil {
			return log, err
		}
		if err := s.Write([]raft.Append{{Hard: log.Hard, Snapshot: &meta}}); err != nil {
			return log, err
		}
	}
	if err := removeFiles(s.dir, restoredState, restoredLog); err != nil {
		return log, err
	}
	return log, s.dir.Sync()
}
