package bench

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestDialChecksAPlainPortForTheToken(t *testing.T) {
	for status, accepts := range map[int]bool{200: true, 404: true, 400: false, 502: false} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(status)
		}))
		// 0.0.0.0 leads to this machine, but does not count as loopback.
		address := strings.Replace(s.Listener.Addr().String(), "127.0.0.1", "0.0.0.0", 1)
		c, err := Access{Endpoints: []string{address}, Token: "secret"}.Dial(t.Context(), 0, time.Time{})
		if err == nil {
			c.Close()
		}
		if (err == nil) != accepts {
			t.Errorf("if /livez responds with %d, Dial returns %v", status, err)
		}
		s.Close()
	}
}
