package framework

import (
	"errors"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/localcluster"
)

// A key that was fenced after its reply had expired has the status "forgotten". The node must not
// take that for the end of the fence, and propose a write with that key until the fence expires.
func TestWriteWithExpiredAndFencedKey(t *testing.T) {
	localcluster.InBubble(t, func(t *testing.T) {
		c := newCluster(t, 1, func(_ int, o drystone.Options) (*drystone.Node, error) {
			o.Flags = append(o.Flags, "--request-retention=1m")
			app := firstRelease()
			compareRarely(app)
			return app.Start(o)
		})
		n, key := c.node(0), client.NewKey()
		if err := n.With(client.Once(key)).Write(t.Context(), "draw", 0, nil); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)
		for _, request := range []string{"POST /fence", "GET "} {
			method, suffix, _ := strings.Cut(request, " ")
			w := httptest.NewRecorder()
			n.ServeHTTP(w, httptest.NewRequest(method, "http://localhost/v1/requests/"+key+suffix, nil))
			if !strings.Contains(w.Body.String(), `"forgotten"`) {
				t.Errorf("%s returns %s", request, w.Body)
			}
		}
		before := c.status(0).Applied
		err := n.With(client.Once(key)).Write(t.Context(), "draw", 0, nil)
		e, _ := errors.AsType[*drystone.Error](err)
		if e == nil || e.Code != "reply_forgotten" || e.Outcome != client.OutcomeUnknown {
			t.Errorf("the write returns %v", err)
		}
		if entries := c.status(0).Applied - before; entries != 1 {
			t.Errorf("the write has taken %d entries", entries)
		}
	})
}
