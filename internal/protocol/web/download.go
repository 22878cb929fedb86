package web

import (
	"context"
	"io"
	"net/http"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// Download describes a response of any length that a client saves as a file.
type Download struct {
	What        string // for the log, such as "a backup"
	FileName    string
	ContentType string
}

// SendDownload calls write with a writer for the response body, and reports whether the whole
// content was sent. The writer fails when the client stops reading, the client's token is revoked,
// or the node shuts down. For a HEAD request, SendDownload sends only the header and returns false.
func (x *Exchange) SendDownload(d Download, write func(io.Writer) error) bool {
	w := &downloadWriter{Download: d, x: x, control: http.NewResponseController(x.w)}
	if x.r.Method == http.MethodHead {
		w.sendHeader()
		return false
	}
	abort, stop := x.Call.UntilRevoked(x.api.gateway.Draining())
	defer stop()
	defer x.InterruptOn(abort)()
	w.abort = abort
	err := write(w)
	if err != nil {
		x.api.config.Logger.Warn(d.What+" was not sent completely", "request_id", x.Call.ID(),
			"cause", err)
		if !w.begun {
			return x.Fail(gateway.Errorf(gateway.CodeInternal, "The node could not write its state: %q.",
				err.Error()).Advise("Fix that, or use another node."))
		}
		// The content is incomplete. Abort the response, so that a client such as curl reports a failure.
		if x.r.Context().Value(http.ServerContextKey) != nil {
			panic(http.ErrAbortHandler)
		}
	}
	_ = w.control.SetWriteDeadline(time.Time{}) // the connection may be reused
	return err == nil
}

type downloadWriter struct {
	Download
	x       *Exchange
	control *http.ResponseController
	abort   context.Context
	// begun is true once the header has been sent. The header waits for the first bytes of content, so
	// that a failure before them can still get an error response.
	begun bool
}

func (w *downloadWriter) sendHeader() {
	h := w.x.Writer().Header()
	h["Content-Type"], h["X-Content-Type-Options"] = []string{w.ContentType}, noSniff
	h["Content-Disposition"] = []string{`attachment; filename="` + w.FileName + `"`}
	h["X-Accel-Buffering"] = []string{"no"} // or nginx would buffer the download on its own disk
	w.x.w.WriteHeader(http.StatusOK)
}

// Push flushes the bytes written so far to the client. If that fails, the next Write returns the
// error. Push implements backup.Stream.
func (w *downloadWriter) Push() { _ = w.control.Flush() }

func (w *downloadWriter) Write(b []byte) (int, error) {
	if !w.begun {
		w.begun = true
		w.sendHeader()
	}
	_ = w.control.SetWriteDeadline(time.Now().Add(streamTimeoutFactor * w.x.api.writeTimeout))
	// Check abort only after setting the deadline. InterruptOn aborts a write by setting a deadline
	// that has passed, and the line above may just have overwritten that deadline.
	if err := w.abort.Err(); err != nil {
		return 0, err
	}
	return w.x.w.Write(b)
}
