// Package warningtest checks that a warning reaches a node's status, log and metrics.
package warningtest

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
)

// Node is a running node, as its operator sees it.
type Node struct {
	Get func(path string) string // returns the body of the response, or "" if there is none
	Log func() string            // returns all lines so far, as text or JSON
}

// Log collects the lines of a node in this process. The zero value is ready for use.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Logger returns the logger to give to the node.
func (l *Log) Logger() *slog.Logger { return slog.New(slog.NewTextHandler(l, nil)) }

func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// InProcess returns a Node for a node that runs in this process, given its HTTP handler and its
// log. token is the bearer token for requests, and may be empty.
func InProcess(handler http.Handler, token string, log *Log) Node {
	return Node{Log: log.String, Get: func(path string) string {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "https://localhost"+path, nil)
		if token != "" {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		handler.ServeHTTP(w, r)
		return w.Body.String()
	}}
}

// Expect waits until the node's log, metrics and status show a warning of a kind, and returns its
// message. The node must log the warning exactly once, and before Expect sends it any request.
func Expect(t testing.TB, kind warning.Kind, n Node) (message string) {
	t.Helper()
	line := regexp.MustCompile(`warning(=|":")` + string(kind) + `\b`)
	await(t, n, "the log has the warning "+string(kind), func() bool {
		return line.MatchString(n.Log())
	})
	await(t, n, "the metrics have the warning "+string(kind), func() bool { return gauge(n, kind, 1) })
	var s api.Status
	await(t, n, "the status has the warning "+string(kind), func() bool {
		s, message = status(n, kind)
		return message != ""
	})
	isUrgent := slices.ContainsFunc(s.Warnings, func(w warning.Warning) bool {
		return w.Kind.Urgent()
	})
	if !strings.Contains(s.Warning, message) || s.WarningAdvisory == isUrgent {
		t.Errorf("warning is %q and warning_advisory %t, with the warnings %q", s.Warning,
			s.WarningAdvisory, s.Warnings)
	}
	if count := len(line.FindAllString(n.Log(), -1)); count != 1 {
		t.Errorf("the warning %s was logged %d times:\n%s", kind, count, n.Log())
	}
	return message
}

// ExpectGone waits until the node's metrics and status show no warning of a kind.
func ExpectGone(t testing.TB, kind warning.Kind, n Node) {
	t.Helper()
	await(t, n, "the node clears the warning "+string(kind), func() bool {
		s, message := status(n, kind)
		return s.NodeID != 0 && message == "" && gauge(n, kind, 0)
	})
}

func gauge(n Node, kind warning.Kind, value int) bool {
	line := fmt.Sprintf("drystone_warning{kind=%q} %d\n", kind, value)
	return strings.Contains(n.Get("/metrics"), line)
}

// status returns the node's status, and the message of its warning of a kind, or "".
func status(n Node, kind warning.Kind) (s api.Status, message string) {
	if json.Unmarshal([]byte(n.Get("/v1/status")), &s) == nil {
		for _, w := range s.Warnings {
			if w.Kind == kind {
				return s, w.Message
			}
		}
	}
	return s, ""
}

// await polls a condition, and reports the node's status and log on a timeout.
func await(t testing.TB, n Node, condition string, done func() bool) {
	t.Helper()
	poll.Eventually(t, condition, done, poll.Every(20*time.Millisecond), poll.Report(func() any {
		return fmt.Sprintf("status: %s\nlog:\n%s", n.Get("/v1/status"), n.Log())
	}))
}
