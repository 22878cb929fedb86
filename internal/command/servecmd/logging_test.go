package servecmd

import (
	"bytes"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/logqueue"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// gate is a writer that blocks until it is opened.
type gate struct {
	open chan struct{}
	text bytes.Buffer
}

func (g *gate) Write(p []byte) (int, error) {
	<-g.open
	return g.text.Write(p)
}

// TestLogReaderStalls: nobody reads the log for a while. The program goes on, and drops the oldest
// lines. The log says where lines are missing, in its own format.
func TestLogReaderStalls(t *testing.T) {
	slow.Long(t)
	for _, c := range []struct{ format, notice, line string }{
		{"text", " WRN dropped log lines: ", " line="},
		{"json", `"level":"WARN","msg":"dropped log lines: `, `,"line":`},
	} {
		g := &gate{open: make(chan struct{})}
		log, queue, err := newLogger(app, g, c.format, "error")
		if err != nil {
			t.Fatal(err)
		}
		const lines = 10
		for i := range lines {
			log.Error(strings.Repeat("x", logqueue.MaxBytes/4), "line", i)
		}
		close(g.open)
		queue.Close()
		text := g.text.String()
		if !strings.Contains(text, c.notice) {
			t.Errorf("%s: nothing says that lines are missing: %.300s", c.format, text)
		}
		if got := strings.Count(text, c.line); got < 2 || got >= lines {
			t.Errorf("%s: %d lines are there", c.format, got)
		}
		if !strings.Contains(text, c.line+"9") {
			t.Errorf("%s: the last line is lost", c.format)
		}
	}
}
