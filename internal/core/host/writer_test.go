package host

import (
	"testing"

	"github.com/drystone-store/drystone/internal/core/replica"
	"github.com/drystone-store/drystone/raft"
)

func appendOf(seq uint64, to raft.NodeID) *Effects {
	return &Effects{Effects: replica.Effects{Ready: raft.Ready{
		Append: raft.Append{Seq: seq, After: []raft.Message{{To: to}}},
	}}}
}

// What the loop hands over during a write is written next, and nothing of it is reported before.
func TestWriterReportsOnlyWhatIsDurable(t *testing.T) {
	var w Writer
	w.Push(appendOf(1, 2))
	w.Push(appendOf(2, 3))
	if got, _ := w.Next(); len(got) != 2 {
		t.Fatalf("the first write has %d Appends", len(got))
	}
	w.Push(appendOf(3, 4))
	if got, _ := w.Next(); len(got) != 2 || got[0].Seq != 1 {
		t.Errorf("tried again, the write is %+v", got)
	}
	if seq, send := w.Wrote(); seq != 2 || len(send) != 2 {
		t.Errorf("the first write allows %d, %+v", seq, send)
	}
	if got, _ := w.Next(); len(got) != 1 || w.Idle() {
		t.Errorf("the second write is %+v", got)
	}
	if seq, send := w.Wrote(); seq != 3 || len(send) != 1 {
		t.Errorf("the second write allows %d, %+v", seq, send)
	}
	if got, _ := w.Next(); len(got) > 0 || !w.Idle() {
		t.Error("there is more to write after everything is written")
	}
}

func TestWriterReleasesOnce(t *testing.T) {
	var w Writer
	if w.Push(&Effects{}) || !w.Push(&Effects{Release: 8}) {
		t.Error("there is work without any, or none with some")
	}
	if _, first := w.Next(); first != 8 {
		t.Errorf("the log is released before %d", first)
	}
	if _, first := w.Next(); first != 0 {
		t.Errorf("the log is released again, before %d", first)
	}
}
