package web

import (
	"context"
	_ "embed"
	"net/http"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// backupDocument is the OpenAPI description of a route for backups, with placeholders.
//
//go:embed backup.json
var backupDocument string

// addBackup adds /v1/drystone.backup, and /v1/backup unless a service has such an operation.
func (a *API) addBackup() {
	for _, name := range []string{"backup", "drystone.backup"} {
		if a.gateway.Application().Operation(name) == nil {
			a.Handle("GET /v1/"+name, gateway.Backup, streamBackup)
			a.Describe(func() []byte {
				return []byte(strings.NewReplacer("PATH", "/v1/"+name, "ID", name).Replace(backupDocument))
			})
		}
	}
}

func streamBackup(x *Exchange) {
	x.Publish("")
	if !x.noParameters() || !x.Begin() {
		return
	}
	backup, release, e := x.Call.FreezeBackup(x.r.Context())
	if !x.Check(e) {
		return
	}
	defer release()
	if x.r.Method == http.MethodHead {
		sendBackupHeader(x)
		return
	}
	abort, stop := x.Call.UntilRevoked(x.api.gateway.Draining())
	defer stop()
	defer x.InterruptOn(abort)()
	w := &backupWriter{x: x, control: http.NewResponseController(x.w), abort: abort}
	if _, err := backup.WriteTo(w); err != nil {
		x.api.config.Logger.Warn("a backup was not sent completely", "request_id", x.Call.ID(),
			"cause", err)
		if !w.begun {
			x.Fail(gateway.Errorf(gateway.CodeInternal, "The node could not write its state: %q.",
				err.Error()).Advise("Fix that, or use another node."))
			return
		}
		// The backup lacks its end record. Abort the response too, so that curl reports a failure.
		if x.r.Context().Value(http.ServerContextKey) != nil {
			panic(http.ErrAbortHandler)
		}
	} else {
		x.api.RecordBackup()
	}
	_ = w.control.SetWriteDeadline(time.Time{}) // the connection may be reused
}

// RecordBackup resets the age of the last backup in the status, after a complete one.
func (a *API) RecordBackup() { a.downloadedAt.Store(new(time.Now())) }

func sendBackupHeader(x *Exchange) {
	h := x.Writer().Header()
	h["Content-Type"], h["X-Content-Type-Options"] = BytesType, noSniff
	h["Content-Disposition"] = []string{`attachment; filename="drystone.backup"`}
	h["X-Accel-Buffering"] = []string{"no"} // otherwise nginx would spool it to its own disk
	x.w.WriteHeader(http.StatusOK)
}

// backupWriter writes a backup of any length, but gives up when the client stops reading, its
// token is revoked, or the node shuts down.
type backupWriter struct {
	x       *Exchange
	control *http.ResponseController
	abort   context.Context
	begun   bool // the header is sent with the first bytes, so that an early failure gets a response
}

// Push implements backup.Stream. The next Write reports an error.
func (w *backupWriter) Push() { _ = w.control.Flush() }

func (w *backupWriter) Write(b []byte) (int, error) {
	if !w.begun {
		w.begun = true
		sendBackupHeader(w.x)
	}
	_ = w.control.SetWriteDeadline(time.Now().Add(streamTimeoutFactor * w.x.api.writeTimeout))
	if err := w.abort.Err(); err != nil { // after the deadline is set, as in SendEvents
		return 0, err
	}
	return w.x.w.Write(b)
}
