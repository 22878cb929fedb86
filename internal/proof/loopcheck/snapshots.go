package loopcheck

import (
	"bytes"
	"fmt"
	"io"
	"sync"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/service/application"
)

// confirmations is how many runs must show a fault that could be chance, such as a difference in
// the bytes of snapshots, before it is reported.
const confirmations = 20

// snapshot is a saved state. The zero value is a snapshot of no bytes, which a program with a state
// on disk restores as the empty state.
type snapshot struct {
	count   int // how many commands it includes
	content []byte
}

// state returns the bytes that the program has written.
func (s snapshot) state() string {
	if s.content == nil {
		return ""
	}
	return string(application.ProgramState(s.content))
}

// view is a snapshot that may not have been written yet.
type view struct {
	snapshot              // its content is valid once write has returned
	write    func() error // writes the snapshot at the first call; each call waits for that write
}

func newView(count int, frozen io.WriterTo) *view {
	v := &view{snapshot: snapshot{count: count}}
	v.write = sync.OnceValue(func() error {
		var b bytes.Buffer
		_, err := frozen.WriteTo(&b)
		v.content = b.Bytes()
		return err
	})
	return v
}

func (c *checker) describe(s snapshot) string {
	return fmt.Sprintf("a snapshot of %s, taken %s", words.Plural(len(s.state()), "byte"),
		c.after(s.count))
}

// largestCut returns the last cut with the largest snapshot.
func (c *checker) largestCut() (largest int) {
	for _, cut := range c.cuts() {
		if len(c.snapshots[cut].content) >= len(c.snapshots[largest].content) {
			largest = cut
		}
	}
	return largest
}

// isPermutation reports whether two strings have the same bytes in any order, as two encodings of
// one map do.
func isPermutation(a, b string) bool {
	var surplus [256]int
	for i := range len(a) {
		surplus[a[i]]++
	}
	for i := range len(b) {
		surplus[b[i]]--
	}
	return surplus == [256]int{}
}

// checkOverwrittenBytes detects old data that survives a Restore but shows in no reply. In the
// scenario overwriting, a replica applies the first old commands, restores s, and saves a new
// snapshot, which is stored in *again. It is a fault if the new snapshot is larger than s in every
// run, although an empty replica that restores s always saves s again.
//
// A correct Restore may leave an empty map where s has none, which also makes the snapshot larger.
// So the check skips an s that is no larger than the empty state, and blames a replica that was
// ahead of s only if it has kept all of its old state.
func (c *checker) checkOverwrittenBytes(
	overwriting scenario, old int, s snapshot, again *snapshot,
) error {
	if c.formatsState || c.opaque || len(s.content) <= len(c.snapshots[0].content) {
		return nil
	}
	for range confirmations {
		keptAll := isPermutation(again.state(), c.snapshots[old].state())
		if len(again.content) <= len(s.content) || old > s.count && !keptAll {
			return nil
		}
		var fresh snapshot
		reproducing := c.restoring(s)
		reproducing.play = func(r *replica) {
			r.restore(s)
			fresh = r.save()
		}
		if err := c.check(reproducing, overwriting); err != nil {
			return err
		}
		if !isPermutation(fresh.state(), s.state()) {
			c.opaque = true
			return nil
		}
	}
	return report("the next snapshot", s.state(), again.state(), overwriting)
}

// checkViewBytes detects a Freeze function that reads the live state instead of a copy, even if no
// reply shows that. It freezes a replica, applies commands, and only then writes the snapshot. It
// is a fault if that snapshot has the bytes of the later state in every run.
func (c *checker) checkViewBytes() error {
	if c.formatsState {
		return nil
	}
	cut := c.largestCut()
	if cut == 0 {
		return nil
	}
	var early, later snapshot
	var late *view
	s := scenario{
		story: "took it " + c.after(0) + ", but wrote it " + c.after(cut), cause: causeLiveView,
		play: func(r *replica) {
			early = r.save()
			late = r.freeze()
			r.applyTo(cut)
			later = r.save()
		},
	}
	for range confirmations {
		if err := c.check(s); err != nil {
			return err
		}
		if len(late.content) == len(early.content) || !isPermutation(late.state(), later.state()) {
			return nil
		}
	}
	return report("a snapshot", early.state(), late.state(), s)
}
