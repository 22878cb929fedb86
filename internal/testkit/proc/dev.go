package proc

import (
	"bytes"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
)

// Dev is a `drystone dev` in the foreground. It ends with the test.
type Dev struct {
	*process.Process
	out, errs output
}

// output is what a process has printed. A test may read it while the process runs.
type output struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.Write(p)
}

func (o *output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.text.String()
}

// StartDev starts `drystone dev` with flags in a working directory ("" for that of the test), and
// waits until the cluster is ready.
func StartDev(tb testing.TB, binary, dir string, flags ...string) *Dev {
	tb.Helper()
	d := &Dev{}
	c := exec.Command(binary, append([]string{"dev"}, flags...)...)
	c.Dir, c.Stdout, c.Stderr = dir, &d.out, &d.errs
	var err error
	if d.Process, err = starter.Start(c, nil); err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() {
		if err := d.Kill(); err != nil { // its nodes end with it
			tb.Error(err)
		}
	})
	timeout := time.NewTimer(Timeout)
	defer timeout.Stop()
	again := time.NewTicker(poll)
	defer again.Stop()
	for !strings.Contains(d.Banner(), "Ctrl-C") { // on the banner's last line
		select {
		case <-again.C:
		case <-d.Done():
			tb.Fatalf("drystone dev has ended: %s", d.Errors())
		case <-timeout.C:
			tb.Fatalf("drystone dev prints no banner: %s", d.Errors())
		}
	}
	return d
}

// Banner returns what it has printed to standard output.
func (d *Dev) Banner() string { return d.out.String() }

// Errors returns what it has printed to standard error.
func (d *Dev) Errors() string { return d.errs.String() }
