package main

import (
	"bytes"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// fakeNode serves the routes of a node without a cluster behind it. It names other nodes by their
// addresses.
func fakeNode(t *testing.T, id uint64, others ...string) (address string) {
	service := webtest.New()
	server := httptest.NewServer(webtest.NewAPI(service))
	t.Cleanup(server.Close)
	address = server.Listener.Addr().String()
	service.With(func(s *webtest.Service) {
		for i := range s.View.Members {
			s.View.Members[i].HTTP = append([]string{address}, others...)[i]
		}
		s.View.NodeID = id
	})
	return address
}

// to runs a command with a file as standard output.
func to(t *testing.T, stdout *os.File, args ...string) (stderr string, status int) {
	t.Helper()
	c := exec.CommandContext(t.Context(), self(t), args...)
	c.Args[0] = "drystone"
	c.Dir = t.TempDir()
	var errs bytes.Buffer
	c.Stdout, c.Stderr = stdout, &errs
	var exit *exec.ExitError
	if err := c.Run(); err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if state := c.ProcessState.Sys().(syscall.WaitStatus); state.Signaled() {
		t.Fatalf("%v ended by %v", args, state.Signal())
	}
	return errs.String(), c.ProcessState.ExitCode()
}

// If an answer can't be printed, a read fails. A write was done all the same, and must not be
// repeated as a new one, so the error has a command that gets the answer again.
func TestAnswerThatCannotBePrinted(t *testing.T) {
	t.Parallel()
	node := fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3")
	cause := "no space left on device"
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if errors.Is(err, os.ErrNotExist) { // as on macOS; a file that is open for reading fails too
		cause = "bad file descriptor"
		full, err = os.Open(os.DevNull)
	}
	if err != nil {
		t.Fatal(err)
	}
	defer full.Close()
	r, closed, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer closed.Close()
	r.Close()
	wantOK(t, "--endpoints", node, "push", "jobs", "1", "2", "3", "4", "5", "6", "7", "8")
	for _, line := range []string{"top jobs", "size jobs", "--json size jobs", "stack list",
		"stack list --sizes", "stack items jobs", "status", "--json status", "member list",
		"explain", "explain no_leader", "version", "completion bash"} {
		errs, status := to(t, full, append([]string{"--endpoints", node},
			strings.Fields(line)...)...)
		if status != cli.ExitFailed ||
			errs != "drystone: cannot write to standard output: "+cause+"\n" {
			t.Errorf("%s: exit status %d: %s", line, status, errs)
		}
	}
	for name, stdout := range map[string]*os.File{"full": full, "closed": closed} {
		errs, status := to(t, stdout, "--endpoints", node, "pop", "jobs")
		_, again, found := strings.Cut(errs, "\n    drystone ")
		if status != cli.ExitUnknown || !found || !strings.Contains(errs, " was applied, but ") {
			t.Fatalf("%s: exit status %d: %s", name, status, errs)
		}
		want := map[string]int{"7\n": 0, "8\n": 0}
		for range 2 {
			got := wantOK(t, strings.Fields(again)...)
			if _, popped := want[got]; !popped {
				t.Errorf("%s: the popped value is %q", name, got)
			}
		}
		errs, status = to(t, stdout, "--endpoints", node, "--key", name, "push", "jobs", "x")
		if status != cli.ExitUnknown || !strings.Contains(errs, "request "+name+" was applied") {
			t.Errorf("%s: exit status %d: %s", name, status, errs)
		}
		wantOK(t, "--endpoints", node, "--key", name, "push", "jobs", "x")
		wantOK(t, "--endpoints", node, "pop", "jobs")
	}
	if size := wantOK(t, "--endpoints", node, "size", "jobs"); size != "6\n" {
		t.Errorf("%s are left of 8, after 2 were popped", size)
	}
}

// The status asks all nodes at the same time, so a node that hangs does not delay the others.
func TestStatusAsksAllAtOnce(t *testing.T) {
	t.Parallel()
	hangs := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		<-r.Context().Done()
	}))
	defer hangs.Close()
	named := fakeNode(t, 2, "127.0.0.1:2", "127.0.0.1:3")
	node := fakeNode(t, 1, named, hangs.Listener.Addr().String())
	out := wantOK(t, "--timeout", "1s", "--endpoints",
		node+","+hangs.Listener.Addr().String(), "--json", "status")
	if strings.Contains(out, `"http":"`+named+`","answers":false`) {
		t.Errorf("the node that was named is taken for silent: %s", out)
	}
}

// An empty list of endpoints most likely comes from a variable that was not set. It must not lead
// to a cluster that happens to run on this machine.
func TestNoEndpoints(t *testing.T) {
	_, errs, status := drystone(t, "--endpoints", "", "push", "jobs", "1")
	if status != cli.ExitUsage || !strings.Contains(errs, "--endpoints is empty") {
		t.Errorf("exit status %d: %s", status, errs)
	}
}
