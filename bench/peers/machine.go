package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"time"

	"github.com/drystone-store/drystone/bench/library"
	"github.com/drystone-store/drystone/internal/base/ctxtime"
)

// machine describes where a run took place.
type machine struct {
	Description string  `json:"description"`
	Cores       int     `json:"cores"`
	Commit      string  `json:"commit"`
	SyncMs      float64 `json:"sync_ms"` // the median time of a small durable write
	Busy        float64 `json:"busy"`    // the share of the CPU in use before the run
}

// maxBusy is the share of the CPU above which other programs make the figures unreliable.
const maxBusy = 0.15

// warning returns a warning if other programs were using the CPU before the run, and "" otherwise.
func (m machine) warning() string {
	if m.Busy <= maxBusy {
		return ""
	}
	return fmt.Sprintf("Other programs used %.0f %% of the CPU before the run, so rates and "+
		"latencies are unreliable.", 100*m.Busy)
}

func describeMachine(ctx context.Context, dataDir string) (m machine, err error) {
	m.Cores = runtime.NumCPU()
	m.Description = fmt.Sprintf("%d cores (%s), %s, %s", m.Cores,
		findInFile("/proc/cpuinfo", `model name\s*: (.*)`, runtime.GOARCH),
		findInFile("/proc/version", `^(Linux) version( \d+\.\d+)`, runtime.GOOS), runtime.Version())
	commit, _ := exec.CommandContext(ctx, "git", "describe", "--always", "--dirty").Output()
	m.Commit = strings.TrimSpace(string(commit)) // empty outside a repository
	m.Busy = measureBusy(ctx)
	m.SyncMs, err = measureSync(dataDir)
	return m, err
}

// measureBusy returns the share of the CPU that is in use. If the share exceeds maxBusy, it
// measures again, up to four times in all, because the kernel may still be busy after the build
// that precedes the run.
func measureBusy(ctx context.Context) (share float64) {
	for range 4 {
		idleBefore, totalBefore := readCPUTicks()
		ctxtime.Sleep(ctx, 250*time.Millisecond)
		idle, total := readCPUTicks()
		if share = 1 - (idle-idleBefore+1)/(total-totalBefore+1); share <= maxBusy {
			break
		}
	}
	return share
}

// findInFile returns the concatenated submatches of the first match of pattern in a file. The
// parameter otherwise is the result if there is no match.
func findInFile(path, pattern, otherwise string) string {
	text, _ := os.ReadFile(path) // only Linux has these files
	if match := regexp.MustCompile(pattern).FindStringSubmatch(string(text)); match != nil {
		return strings.Join(match[1:], "")
	}
	return otherwise
}

func readCPUTicks() (idle, total float64) {
	const idleField, waitField = 3, 4
	for i, field := range strings.Fields(findInFile("/proc/stat", `^cpu((?: +\d+){8})`, "")) {
		var ticks float64
		_, _ = fmt.Sscan(field, &ticks) // the pattern has matched digits
		if total += ticks; i == idleField || i == waitField {
			idle += ticks
		}
	}
	return idle, total
}

func measureSync(dataDir string) (ms float64, _ error) {
	dir, err := os.MkdirTemp(dataDir, "drystone-peers-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)
	file, err := library.CreateRing(dir)
	if err != nil {
		return 0, err
	}
	defer file.Close()
	times := make([]float64, 101)
	for i := range times {
		began := time.Now()
		if err := file.Append(value); err != nil {
			return 0, err
		}
		times[i] = time.Since(began).Seconds() * 1000
	}
	return median(times), nil
}
