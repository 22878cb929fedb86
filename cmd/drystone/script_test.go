package main

import (
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	lookupWait = proc.Timeout // so that a busy machine changes no message
	testscript.Main(slow.Package(m), map[string]func(){"drystone": main})
}

// sampleScripts run under the flag -short, and so in `go test ./...`. Together they use each
// command, apart from bench and torture, which run for seconds.
var sampleScripts = []string{
	"admintoken", "check", "export", "generalsusage", "groups", "history", "import", "jobs", "nobody",
	"queues", "reserveheld", "scenario", "serve", "words",
}

func listScripts(t *testing.T) (files []string) {
	if testing.Short() {
		for _, name := range sampleScripts {
			files = append(files, filepath.Join("testdata", name+".txtar"))
		}
		return files
	}
	files, err := filepath.Glob("testdata/*.txtar")
	if err != nil || len(files) == 0 {
		t.Fatalf("cannot find the scripts: %v", err)
	}
	return files
}

// TestScripts runs testdata/*.txtar with this binary. Besides testscript's own commands there are
// those below, and the variables PORT, PEER and BASE with free ports.
func TestScripts(t *testing.T) {
	testscript.Run(t, testscript.Params{
		Files:               listScripts(t),
		RequireExplicitExec: true,
		Setup: func(e *testscript.Env) error {
			ports := proc.FreePorts(t, 3)
			e.Setenv("PORT", strconv.Itoa(ports[0]))
			e.Setenv("PEER", strconv.Itoa(ports[1]))
			e.Setenv("PORT2", strconv.Itoa(ports[2]))
			e.Setenv("GORACE", os.Getenv("GORACE"))
			return nil
		},
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"exits":   cmdExits,
			"answers": cmdAnswers,
			"busy":    cmdBusy,
			"flip":    cmdFlip,
		},
	})
}

// exits STATUS PROGRAM ARG... is like exec, and expects exactly this exit status.
func cmdExits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: exits STATUS PROGRAM ARG...")
	}
	got := "0"
	var exit *exec.ExitError
	if err := ts.Exec(args[1], args[2:]...); errors.As(err, &exit) {
		got = strconv.Itoa(exit.ExitCode())
	} else {
		ts.Check(err)
	}
	if got != args[0] {
		ts.Fatalf("exit status %s, want %s\nstdout: %sstderr: %s", got, args[0],
			ts.ReadFile("stdout"), ts.ReadFile("stderr"))
	}
}

// answers URL waits until a URL answers 200.
func cmdAnswers(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: answers URL")
	}
	ctx, cancel := context.WithTimeout(context.Background(), proc.Timeout)
	defer cancel()
	again := time.NewTicker(5 * time.Millisecond)
	defer again.Stop()
	for !answers(ctx, args[0]) {
		select {
		case <-again.C:
		case <-ctx.Done():
			ts.Fatalf("%s does not answer", args[0])
		}
	}
}

// busy PORT listens on a port until the script ends.
func cmdBusy(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: busy PORT")
	}
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", args[0]))
	ts.Check(err)
	server := &http.Server{Handler: http.NotFoundHandler(), ReadHeaderTimeout: time.Second}
	go server.Serve(l)
	ts.Defer(func() { server.Close() })
}

// flip FILE OFFSET changes one byte.
func cmdFlip(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: flip FILE OFFSET")
	}
	offset, err := strconv.ParseInt(args[1], 10, 64)
	ts.Check(err)
	f, err := os.OpenFile(ts.MkAbs(args[0]), os.O_RDWR, 0)
	ts.Check(err)
	defer f.Close()
	var b [1]byte
	_, err = f.ReadAt(b[:], offset)
	ts.Check(err)
	b[0] ^= 0x40
	_, err = f.WriteAt(b[:], offset)
	ts.Check(err)
}

// answers says whether a URL answers 200.
func answers(ctx context.Context, url string) bool {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return false
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		return false
	}
	reply.Body.Close()
	return reply.StatusCode == http.StatusOK
}
