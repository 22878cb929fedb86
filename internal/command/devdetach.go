package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/drystone-store/drystone/internal/words"
)

// readyNote is what a detached supervisor sends to the command that started it: the banner, or an
// error.
type readyNote struct {
	Banner string `json:"banner,omitempty"`
	Status int    `json:"status"`
	Text   string `json:"text,omitempty"`
	Next   string `json:"next,omitempty"`
}

// detachPatience is how long a terminal waits for a detached cluster to be up.
const detachPatience = 2 * time.Minute

// noteFD is the first of exec.Cmd's extra files.
const noteFD = 3

// detachDev starts a supervisor in a session of its own and returns once the cluster is up.
func detachDev(f *devFlags, stdout io.Writer) error {
	dir, err := filepath.Abs(f.dir)
	if err != nil {
		return Failed("--dir %s: %s", f.dir, words.Cause(err))
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Failed("--dir %s: %s", dir, words.File(err))
	}
	logPath := filepath.Join(dir, "dev.log")
	log, err := os.OpenFile(logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return Failed("log %s: %s", logPath, words.File(err))
	}
	defer log.Close()
	read, write, err := os.Pipe()
	if err != nil {
		return Failed("no pipe to the supervisor: %s", words.Cause(err))
	}
	defer read.Close()
	self, err := os.Executable()
	if err != nil {
		self = os.Args[0]
	}
	cmd := exec.Command(self, f.detachedArgs(dir)...)
	cmd.Args[0] = os.Args[0]
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = log, log, []*os.File{write}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err = cmd.Start()
	write.Close()
	if err != nil {
		return Failed("the supervisor can't be started: %s", words.Cause(err))
	}
	text, err := io.ReadAll(read)
	var note readyNote
	if err != nil || json.Unmarshal(text, &note) != nil {
		return Failed("the supervisor ended before the cluster was up").
			WithNext("%s may say why.", logPath)
	}
	if note.Status != ExitOK {
		return &Failure{Status: note.Status, Text: note.Text, Next: note.Next}
	}
	fmt.Fprint(stdout, note.Banner)
	return cmd.Process.Release()
}

func (f *devFlags) detachedArgs(dir string) []string {
	args := []string{"dev", "--dir", dir, "--ready-fd", strconv.Itoa(noteFD)}
	if f.nodes > 0 {
		args = append(args, "--nodes", strconv.Itoa(f.nodes))
	}
	if f.ports.base > 0 {
		args = append(args, "--base-port", strconv.Itoa(f.ports.base))
	}
	if f.ports.step > 0 {
		args = append(args, "--port-step", strconv.Itoa(f.ports.step))
	}
	if f.engine != "" {
		args = append(args, "--engine", f.engine)
	}
	if f.reset {
		args = append(args, "--reset")
	}
	if f.record != "" {
		args = append(args, "--record", f.record)
	}
	return append(append(args, "--"), f.forNodes...)
}

// runDetached runs the supervisor that detachDev starts.
func runDetached(f *devFlags, stderr io.Writer) error {
	pipe := os.NewFile(uintptr(f.readyFD), "ready")
	if pipe == nil {
		return Misused("--ready-fd %d: not open", f.readyFD)
	}
	syscall.CloseOnExec(f.readyFD)
	var once sync.Once
	tell := func(note readyNote) {
		once.Do(func() {
			// The terminal may be gone; the cluster runs on all the same.
			_ = json.NewEncoder(pipe).Encode(note)
			_ = pipe.Close()
		})
	}
	patience := time.AfterFunc(detachPatience, func() {
		dir := f.app.dirFlag(f.dir)
		tell(readyNote{
			Status: ExitFailed,
			Text:   "no leader after " + words.Span(detachPatience) + "; the nodes run on",
			Next: fmt.Sprintf("`drystone dev status%[1]s` shows each, `drystone dev down%[1]s` ends "+
				"them.", dir),
		})
	})
	defer patience.Stop()
	err := superviseDev(f, stderr, func(banner string) {
		banner = strings.Replace(banner, byKey, "", 1)
		fmt.Fprint(stderr, banner)
		tell(readyNote{Banner: banner})
	})
	note := readyNote{Status: ExitFailed, Text: "the cluster was ended before it was up"}
	var refused *Failure
	if errors.As(err, &refused) {
		note = readyNote{Status: refused.Status, Text: refused.Text, Next: refused.Next}
	}
	tell(note)
	return err
}
