package framework

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone"
)

// HEAD sends no backup, so it must not open a read transaction that nothing would end.
func TestBackupHeadTakesNoView(t *testing.T) {
	inBubble(t, func(b *bubble) {
		var views atomic.Int32
		o := b.options(1, 1, "--insecure-bind")
		log := follow(b.openDisk(o, nil), func(e *drystone.Entry) {
			if e.Freeze != nil {
				views.Add(1)
				e.Freeze(func(io.Writer) error { return nil })
			}
			e.Position()
		})
		b.propose(log, "before", 1)
		for range 5 { // more than the number of backups that may run at a time
			response := httptest.NewRecorder()
			request := httptest.NewRequest(http.MethodHead, "http://localhost/v1/backup", nil)
			log.Node().ServeHTTP(response, request)
			if response.Code != http.StatusOK || response.Header().Get("Content-Disposition") == "" {
				b.Errorf("HEAD has the status %d and the header %v", response.Code, response.Header())
			}
		}
		b.propose(log, "after", 1)
		if count := views.Load(); count != 0 {
			b.Errorf("the loop has taken %d views", count)
		}
	})
}
