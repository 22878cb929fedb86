// Package words formats numbers, names and errors for messages, and quotes them for shells and
// terminals.
package words

import (
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// Plural formats a count with its noun: "1 node", "3 nodes".
func Plural(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// List joins names as in a sentence: "a, b and c".
func List(names []string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:len(names)-1], ", ") + " and " + names[len(names)-1]
}

// Nodes formats node IDs: "node 1", "nodes 1, 2 and 3".
func Nodes(ids []uint64) string {
	switch len(ids) {
	case 0:
		return "no node"
	case 1:
		return fmt.Sprintf("node %d", ids[0])
	}
	var numbers []string
	for _, id := range ids {
		numbers = append(numbers, strconv.FormatUint(id, 10))
	}
	return "nodes " + List(numbers)
}

// EvenClusterWarning returns the warning for an even number of voters: a cluster with one node
// fewer tolerates as many failures.
func EvenClusterWarning(n int) string {
	if n == 2 {
		return "2 nodes cannot tolerate a failure, because a majority needs both; use 1 or 3 nodes"
	}
	return fmt.Sprintf("%d nodes tolerate only %s, the same as %d nodes; use an odd number",
		n, Plural(n/2-1, "failure"), n-1)
}

// Span formats a duration, rounded down: "90 seconds", "10 minutes".
func Span(d time.Duration) string {
	if d < 2*time.Minute {
		return Plural(int(d/time.Second), "second")
	}
	return Plural(int(d/time.Minute), "minute")
}

// Cause returns the message of the innermost error, usually that of the operating system.
func Cause(err error) string {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return err.Error()
		}
		err = next
	}
}

// File returns the cause of a file error, without the path and the operation.
func File(err error) string {
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "no such file or directory"
	case errors.Is(err, fs.ErrPermission):
		return "permission denied"
	}
	var path *fs.PathError
	if errors.As(err, &path) {
		return path.Err.Error()
	}
	return err.Error()
}

// Seconds formats milliseconds as seconds, rounded to a tenth: "1.5s", "40s".
func Seconds(ms uint64) string {
	return strconv.FormatFloat(float64((ms+50)/100)/10, 'f', -1, 64) + "s"
}
