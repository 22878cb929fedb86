package backup

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func (n *testNode) wantSuccessAge(least, most time.Duration) {
	n.Helper()
	if age := time.Since(n.backup.LastSuccess()); age < least || age > most {
		n.Fatalf("the last success is %v old, not %v to %v", age, least, most)
	}
}

func TestContinuousBehindTheCluster(t *testing.T) {
	for name, fail := range map[string]func(*testNode){
		"cut off": func(n *testNode) { n.cutOff = true },
		"lagging": func(n *testNode) { n.commit++ },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *testNode) {
				n.apply(3)
				n.pass(2 * time.Second)
				n.wantSuccessAge(0, time.Second)
				n.mu.Lock()
				fail(n)
				n.mu.Unlock()
				n.pass(5 * time.Second) // as long as an election may take
				n.wantWarning("")
				n.pass(10 * time.Second)
				n.wantWarning("may lack the cluster's latest writes")
				n.wantSuccessAge(15*time.Second, 16*time.Second)
				n.mu.Lock()
				n.cutOff, n.commit = false, 3
				n.mu.Unlock()
				n.apply(1)
				n.pass(2 * time.Second)
				n.wantWarning("")
				n.wantSuccessAge(0, time.Second)
			})
		})
	}
}

// flipByte damages a file near its end. Like a failing disk, it leaves the modification time.
func flipByte(path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	content[len(content)-2] ^= 4
	err = os.WriteFile(path, content, 0o600)
	return errors.Join(err, os.Chtimes(path, time.Time{}, info.ModTime()))
}

// Whatever happens to a file, while the node runs or before it starts, the subfolder soon restores
// the latest state again, and as many earlier ones as its intact files allow.
func TestContinuousFindsDamage(t *testing.T) {
	slow.Long(t)
	cut := func(path string) error { return os.Truncate(path, HeaderOffset+5) }
	for _, c := range []struct {
		name   string
		file   int // of: full 0, full 2, log 1-2, log 3-4, log 5-6, log 7-8
		damage func(string) error
		ranges string
		isKept bool // the damaged file is set aside, with a warning
	}{
		{"older full", 0, flipByte, "[2,8]", true},
		{"newest full", 1, flipByte, "[0,8]", true},
		{"newest full cut", 1, cut, "[0,8]", true},
		{"older log", 2, flipByte, "[0,1][2,8]", true},
		{"middle log", 4, flipByte, "[0,5][8,8]", true},
		{"middle log cut", 4, cut, "[0,4][8,8]", true},
		{"middle log deleted", 4, os.Remove, "[0,4][8,8]", false},
		{"newest log", 5, flipByte, "[0,7][8,8]", true},
	} {
		for _, isRunning := range []bool{true, false} {
			t.Run(c.name+map[bool]string{false: " at a start"}[isRunning], func(t *testing.T) {
				inBubble(t, func(n *testNode) {
					n.apply(2)
					n.pass(n.options.Every + time.Second)
					for range 3 {
						n.restart(n.applied)
						n.apply(2)
						n.pass(time.Second)
					}
					l, err := list(n.dir)
					n.must(err)
					if !isRunning {
						n.backup.Close()
					}
					n.must(c.damage(append(l.fulls, l.logs...)[c.file].path))
					if !isRunning {
						n.start(n.applied)
					}
					n.pass(6 * time.Second)
					n.wantRanges(c.ranges)
					n.wantSuccessAge(0, time.Second)
					if l, _ = list(n.dir); c.isKept {
						n.wantWarning("set aside 1 file")
						n.must(os.Remove(l.damaged[0]))
						n.pass(scrubInterval)
					}
					n.wantWarning("")
				})
			})
		}
	}
}

// A damaged file stays in the way of a restore until a new full backup exists. Without it, the
// restore would succeed with old data.
func TestContinuousRepairsBeforeItSetsAside(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(3)
		n.pass(time.Second)
		gate := make(chan struct{})
		n.mu.Lock()
		n.gate = gate
		n.mu.Unlock()
		n.must(flipByte(filepath.Join(n.dir, formatLogName(1))))
		n.pass(10 * time.Second)
		n.wantWarning("cannot restore the latest writes")
		n.wantSuccessAge(8*time.Second, 11*time.Second)
		if _, err := Open(n.dir, nil); err == nil {
			n.Error("the damaged subfolder restores")
		}
		close(gate)
		n.pass(5 * time.Second)
		n.wantRanges("[0,2][3,3]")
	})
}

func TestContinuousRepairBacksOff(t *testing.T) {
	inBubble(t, func(n *testNode) {
		n.apply(1)
		damaged := map[string]bool{}
		for range 200 {
			n.pass(250 * time.Millisecond)
			l, _ := list(n.dir)
			for _, f := range l.fulls {
				if !damaged[f.path] {
					damaged[f.path] = true
					n.must(flipByte(f.path))
				}
			}
		}
		n.wantWarning("cannot restore the latest writes")
		if len(damaged) < 3 || len(damaged) > 5 {
			n.Fatalf("a disk that damages every file got %d full backups in 50 s", len(damaged))
		}
	})
}

func TestContinuousWarnsOfMissingPath(t *testing.T) {
	mnt := t.TempDir()
	inBubbleAt(t, filepath.Join(mnt, "nas", "backups"), func(n *testNode) {
		n.apply(1)
		for range 2 { // at the second start, the path exists
			n.pass(time.Second)
			n.wantWarning("has created " + filepath.Join(mnt, "nas") + " and")
			n.wantRanges("[0,1]")
			n.restart(1)
		}
		n.pass(time.Second)
		n.must(os.Remove(filepath.Join(n.dataDir, mountFile)))
		n.pass(time.Second)
		n.wantWarning("")
	})
}

func TestCheckMountFollowsTheDisk(t *testing.T) {
	log := slog.New(slog.DiscardHandler)
	config := Config{DataDir: t.TempDir(), Logger: log}
	for i, step := range []struct{ folder, mountPoint, want string }{
		{"/mnt/nas/b", "/", ""},
		{"/mnt/nas/b", "/mnt/nas", ""},
		{"/mnt/nas/b", "/", "at /mnt/nas, which is not mounted"},
		{"/mnt/nas/b", "/mnt", "at /mnt/nas, which is not mounted"},
		{"/mnt/nas/b", "/mnt/nas", ""},
		{"/mnt/nas/b", "/mnt/n", ""}, // a link leads to another disk now
		{"/var/b", "/", ""},          // another --backup-to
	} {
		config.Folder, config.Warnings = step.folder, warning.NewBoard(log)
		(&Continuous{config: config}).checkMount(place{mountPoint: step.mountPoint}, true)
		got := strings.Join(config.Warnings.Messages(), "")
		if !strings.Contains(got, step.want) || step.want == "" && got != "" {
			t.Errorf("start %d: the warning is %q, not %q", i, got, step.want)
		}
	}
	if got := locate("/dev/no such/folder"); got != (place{"/dev", "/dev/no such"}) {
		t.Errorf("a missing folder below /dev is at %+v", got)
	}
}
