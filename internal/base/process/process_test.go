package process_test

import (
	"bufio"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
)

// TestMain also runs as the child, which prints a line once it is ready for signals.
func TestMain(m *testing.M) {
	switch os.Getenv("PROCESS_TEST") {
	case "":
		os.Exit(m.Run())
	case "stubborn":
		signal.Ignore(syscall.SIGTERM)
	}
	os.Stdout.WriteString("ready\n")
	time.Sleep(time.Hour)
}

// start starts this test binary as a child, and waits until it is ready.
func start(t *testing.T, how string, ended func(error)) *process.Process {
	t.Helper()
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), "PROCESS_TEST="+how)
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	c.Stdout = write
	p, err := process.NewStarter().Start(c, ended)
	write.Close()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Kill(); err != nil {
			t.Error(err)
		}
	})
	if _, err := bufio.NewReader(read).ReadString('\n'); err != nil {
		t.Fatal(err)
	}
	return p
}

func TestStop(t *testing.T) {
	for _, c := range []struct {
		how      string
		paused   bool
		patience time.Duration
		killed   bool
		ending   string
	}{
		{"obedient", false, time.Hour, false, "signal: terminated"},
		{"obedient", true, time.Hour, false, "signal: terminated"},
		{"stubborn", false, time.Millisecond, true, "signal: killed"},
	} {
		var told string
		p := start(t, c.how, func(err error) { told = process.Ending(err) })
		if !p.Running() {
			t.Fatal("it does not run")
		}
		if c.paused {
			if err := p.Signal(syscall.SIGSTOP); err != nil {
				t.Fatal(err)
			}
		}
		killed, err := p.Stop(c.patience)
		if err != nil || killed != c.killed || told != c.ending || process.Ending(p.Wait()) != told {
			t.Errorf("%s: killed %t, %q, %v; want %t, %q", c.how, killed, told, err, c.killed, c.ending)
		}
		if err := p.Signal(syscall.SIGCONT); err != nil || p.Running() {
			t.Errorf("%s: a process that has ended runs: %t, %v", c.how, p.Running(), err)
		}
	}
}
