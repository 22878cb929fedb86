package host

import "github.com/drystone-store/drystone/raft"

// Writer decides what is written to the log next, and what may happen once that is durable. All
// Appends that arrive during one write go into the next one, so they share its sync.
type Writer struct {
	queue   []raft.Append // from the loop, not begun
	writing []raft.Append // under way, or to be repeated because the disk was full
	release raft.Index    // the log is not needed before it; 0: Next has told
}

// Push takes the writer's part of what a node must do, and says whether there is any.
func (w *Writer) Push(fx *Effects) bool {
	if fx.Append.Seq > 0 {
		w.queue = append(w.queue, fx.Append)
	}
	w.release = max(w.release, fx.Release)
	return fx.Append.Seq > 0 || fx.Release > 0
}

// Idle says that no Append is under way or waits.
func (w *Writer) Idle() bool { return len(w.writing)+len(w.queue) == 0 }

// Next returns the Appends for one write, and the index before which files can go then; 0: none. It
// returns them again until Wrote is called: a write that found the disk full is repeated.
func (w *Writer) Next() (appends []raft.Append, release raft.Index) {
	if len(w.writing) == 0 {
		w.writing, w.queue = w.queue, w.writing[:0]
	}
	release, w.release = w.release, 0
	return w.writing, release
}

// Wrote says that what Next returned last is durable. It returns the number of the last Append, for
// the loop, and the messages that may leave now.
func (w *Writer) Wrote() (seq uint64, send []raft.Message) {
	for i := range w.writing {
		seq = w.writing[i].Seq
		send = append(send, w.writing[i].After...)
	}
	clear(w.writing)
	w.writing = w.writing[:0]
	return seq, send
}
