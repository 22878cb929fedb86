package web

import (
	_ "embed"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/drystone-store/drystone/internal/gateway"
)

// backupDocument is the OpenAPI description of a backup route. addBackup replaces its placeholders
// PATH and ID.
//
//go:embed backup.json
var backupDocument string

// addBackup adds the routes /v1/backup and /v1/drystone.backup. It skips a route if the service has
// an operation of that name.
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
	download := Download{"a backup", "drystone.backup", BytesType[0]}
	if x.r.Method == http.MethodHead {
		if release, e := x.Call.AdmitBackup(x.r.Context()); x.Check(e) {
			release()
			x.SendDownload(download, nil) // for HEAD, it sends only the header
		}
		return
	}
	backup, release, e := x.Call.FreezeBackup(x.r.Context())
	if !x.Check(e) {
		return
	}
	defer release()
	write := func(w io.Writer) error {
		_, err := backup.WriteTo(w)
		return err
	}
	if x.SendDownload(download, write) {
		x.api.RecordBackup()
	}
}

// RecordBackup records that a backup has just completed. This resets the age of the last backup in
// the status.
func (a *API) RecordBackup() { a.downloadedAt.Store(new(time.Now())) }
