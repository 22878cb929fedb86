package process

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// parentVariable makes TestWatchdog the parent of a watched group. Its value is "release" or
// "keep".
const parentVariable = "TEST_WATCHDOG_PARENT"

// The group's second process waits for input, and then prints a line unless it was killed.
const watchedScript = `exec 3<&0; (read line <&3; echo survived) & wait`

func beParent(release bool) {
	group := exec.Command("sh", "-c", watchedScript)
	group.Stdin, group.Stdout = os.Stdin, os.Stdout
	group.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	releaseGroup, err := StartWatched(func() (int, error) {
		if err := group.Start(); err != nil {
			return 0, err
		}
		return group.Process.Pid, nil
	})
	if err != nil {
		fmt.Println(err)
	} else if release {
		releaseGroup()
	}
	_ = syscall.Kill(-os.Getpid(), syscall.SIGKILL) // the whole group, as a shell kills a job
	select {}
}

func TestWatchdog(t *testing.T) {
	if mode := os.Getenv(parentVariable); mode != "" {
		beParent(mode == "release")
	}
	for mode, want := range map[string]string{"keep": "", "release": "survived\n"} {
		input, feed, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer feed.Close()
		output, printed, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer output.Close()
		parent := exec.Command(os.Args[0], "-test.run=^TestWatchdog$")
		parent.Env = append(os.Environ(), parentVariable+"="+mode)
		parent.Stdin, parent.Stdout = input, printed
		parent.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
		if how := Ending(parent.Run()); how != "signal: killed" {
			t.Fatalf("the parent ended with %s", how)
		}
		input.Close()
		printed.Close()
		if mode == "release" {
			fmt.Fprintln(feed)
		}
		output.SetReadDeadline(time.Now().Add(time.Minute))
		// The output ends only when the whole group has.
		if got, err := io.ReadAll(output); string(got) != want || err != nil {
			t.Errorf("%s: the group printed %q, %v; want %q", mode, got, err, want)
		}
	}
}
