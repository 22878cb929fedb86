package dev

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/command/failure"
)

const (
	// detachTimeout is how long Detach waits for the cluster to become ready.
	detachTimeout = 2 * time.Minute

	// reportFD is the file descriptor on which the detached supervisor inherits the pipe for its
	// startReport. The first of exec.Cmd.ExtraFiles is always descriptor 3.
	reportFD = 3
)

// startReport is the message that a detached supervisor sends to its parent through a pipe. It has
// the banner if the cluster started, and otherwise the fields of a failure.Error.
type startReport struct {
	Banner string `json:"banner,omitempty"`
	Status int    `json:"status"` // exit status for the parent; 0 if the cluster is ready
	Text   string `json:"text,omitempty"`
	Next   string `json:"next,omitempty"`
}

// Detach starts a supervisor as a background process in its own Unix session, and prints the banner
// once the cluster is ready. The child process is `dev --ready-fd N`, which must call RunDetached.
func Detach(o Options, stdout io.Writer) error {
	dir, err := createDir(o.Dir)
	if err != nil {
		return err
	}
	logPath := filepath.Join(dir, "dev.log")
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return failure.File(dir, "cannot open the log "+logPath, err)
	}
	defer log.Close()
	read, write, err := os.Pipe()
	if err != nil {
		return failure.New("cannot create a pipe to the supervisor: %s", words.Cause(err))
	}
	defer read.Close()
	cmd := selfCommand(o.detachedArgs(dir))
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, []*os.File{write}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = cmd.Start()
	write.Close()
	if err != nil {
		return failure.New("cannot start the supervisor: %s", words.Cause(err))
	}
	text, err := io.ReadAll(read)
	var report startReport
	if err != nil || json.Unmarshal(text, &report) != nil {
		return failure.New("the supervisor exited before the cluster was ready").
			WithNext("See its log: %s", logPath)
	}
	if report.Status != 0 {
		return &failure.Error{Status: report.Status, Text: report.Text, Next: report.Next}
	}
	fmt.Fprint(stdout, report.Banner)
	return cmd.Process.Release()
}

// detachedArgs returns the command line that passes the options to the detached supervisor.
func (o Options) detachedArgs(dir string) []string {
	args := []string{"dev", "--dir", dir, "--ready-fd", strconv.Itoa(reportFD)}
	if o.Nodes > 0 {
		args = append(args, "--nodes", strconv.Itoa(o.Nodes))
	}
	if o.Ports.Base > 0 {
		args = append(args, "--base-port", strconv.Itoa(o.Ports.Base))
	}
	if o.Ports.Step > 0 {
		args = append(args, "--port-step", strconv.Itoa(o.Ports.Step))
	}
	if o.Engine != "" {
		args = append(args, "--engine", o.Engine)
	}
	if o.InsecureBind {
		args = append(args, "--insecure-bind")
	}
	if o.Reset {
		args = append(args, "--reset")
	}
	if o.Record != "" {
		args = append(args, "--record", o.Record)
	}
	return append(append(args, "--"), o.NodeFlags...)
}

// RunDetached is like Run, but for the background process that Detach starts. It reports to the
// parent whether the cluster started, by writing one startReport to the pipe readyFD.
func (p Program) RunDetached(o Options, readyFD int, stderr io.Writer) error {
	pipe := os.NewFile(uintptr(readyFD), "ready")
	if pipe == nil {
		return failure.Usage("--ready-fd %d: not an open file descriptor", readyFD)
	}
	syscall.CloseOnExec(readyFD)
	var once sync.Once
	send := func(report startReport) {
		once.Do(func() {
			// Ignore errors: the cluster must keep running even if the parent has exited.
			_ = json.NewEncoder(pipe).Encode(report)
			_ = pipe.Close()
		})
	}
	timeout := time.AfterFunc(detachTimeout, func() {
		send(startReport{
			Status: failure.StatusFailed,
			Text:   "no leader after " + words.Span(detachTimeout) + "; the nodes are still running",
			Next: fmt.Sprintf("Check them with `drystone dev status%[1]s`, or stop them with "+
				"`drystone dev down%[1]s`.", p.dirFlag(o.Dir)),
		})
	})
	defer timeout.Stop()
	err := p.Run(o, stderr, func(banner string) {
		banner = strings.Replace(banner, ctrlCHint, "", 1)
		fmt.Fprint(stderr, banner)
		send(startReport{Banner: banner})
	})
	f := failure.New("the cluster was stopped before it was ready")
	errors.As(err, &f) // if Run returned a failure.Error, report that error instead
	send(startReport{Status: f.Status, Text: f.Text, Next: f.Next})
	return err
}
