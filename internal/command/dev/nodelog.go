package dev

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/base/logqueue"
	"github.com/drystone-store/drystone/internal/command/failure"
)

// A node that exits may print lines that are not log records, such as a stack trace. These
// constants limit how many of those lines the supervisor shows. The log file has all of them.
const (
	maxConsoleLines = 40 // lines printed on the console
	maxExitLines    = 20 // lines kept for the error that reports a failed start
)

// rotateLog renames the previous log to path.1, and creates a new one.
func rotateLog(path string) (*os.File, error) {
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		_ = os.Rename(path, path+".1") // on the first start there is no log to rename
		var f *os.File
		if f, err = os.OpenFile(path, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600); err == nil {
			return f, nil
		}
	}
	return nil, failure.File(filepath.Dir(path), "cannot open the log "+path, err)
}

// copyLog copies a node's output to its log file until the process exits. It also prints warnings,
// errors and the exit message on the console.
func (n *node) copyLog(log io.WriteCloser, output io.ReadCloser) {
	defer log.Close()
	defer output.Close()
	lines := bufio.NewReaderSize(output, 64<<10)
	unleveled := 0
	for {
		line, err := lines.ReadString('\n')
		if line != "" {
			// Ignore write errors and keep reading, or the node would block on a full pipe.
			_, _ = io.WriteString(log, line)
			text, show, leveled := classifyLine(line)
			if !leveled {
				unleveled++
				show = unleveled <= maxConsoleLines
				n.recordExitLine(text)
			}
			if show {
				fmt.Fprintf(n.console, "node %d: %s\n", n.spec.ID, text)
			}
		}
		if err != nil {
			return
		}
	}
}

// recordExitLine stores a line of output that is not a log record, for use in error messages. If
// the line is a fatal error or a panic, it also becomes the cause of the node's exit.
func (n *node) recordExitLine(line string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	cause, ok := strings.CutPrefix(line, n.program.Name+": ")
	if ok || strings.HasPrefix(line, "panic: ") {
		n.exitCause = cause
	}
	if line != "" && len(n.exitLines) < maxExitLines {
		n.exitLines = append(n.exitLines, line)
	}
}

// classifyLine returns a line of a node's output without its leading timestamp. show reports
// whether the line belongs on the console. leveled reports whether it is a log record with a level;
// a node prints other lines only when it exits.
func classifyLine(line string) (text string, show, leveled bool) {
	line = strings.TrimRight(line, "\n")
	if strings.HasPrefix(line, "{") {
		return line, strings.Contains(line, `"level":"WARN"`) ||
			strings.Contains(line, `"level":"ERROR"`), true
	}
	if n := len(logqueue.TimeFormat); len(line) > n {
		if _, err := time.Parse(logqueue.TimeFormat, line[:n]); err == nil {
			text = line[n+1:]
			return text, strings.HasPrefix(text, "WRN") || strings.HasPrefix(text, "ERR"), true
		}
	}
	return line, strings.TrimSpace(line) != "", false
}
