package client

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
)

func TestRequiredHeadersAreAnnounced(t *testing.T) {
	both := (&Condition{Missing: true, Exists: true}).headers()
	match := (&Condition{Revision: "r1"}).headers()
	const requires = "; action="
	for _, c := range []struct {
		call call
		want string
	}{
		{call{}, ""},
		{call{contentType: jsonType, requiresType: true}, jsonType},
		{call{contentType: jsonType, requiresType: true, key: "k"},
			jsonType + requires + "Idempotency-Key"},
		{call{contentType: jsonType, requiresType: true, session: &Session{}},
			jsonType + requires + "Drystone-Session"},
		{call{key: "k"}, bytesType + requires + "Idempotency-Key"},
		{call{headers: both}, bytesType + requires + "If-Match+If-None-Match"},
		{call{contentType: jsonType, session: &Session{}}, jsonType + requires + "Drystone-Session"},
		{call{contentType: bytesType, key: "k", headers: match},
			bytesType + requires + "Idempotency-Key+If-Match"},
	} {
		got := http.Header{}
		c.call.announce(got.Set)
		_, list, _ := strings.Cut(c.want, requires)
		if c.call.requiresType {
			list = strings.TrimSuffix("Content-Type+"+list, "+")
		}
		if got.Get("Content-Type") != c.want || got.Get("Drystone-Requires") != list {
			t.Errorf("got %q, want the type %q", got, c.want)
		}
	}
}

func TestRequiredHeadersOfUsualWritesAllocateNothing(t *testing.T) {
	for _, contentType := range []string{"", bytesType, jsonType} {
		k := call{contentType: contentType, key: "k"}
		if n := testing.AllocsPerRun(10, func() { k.announce(func(_, _ string) {}) }); n > 0 {
			t.Errorf("the type %q takes %v allocations", contentType, n)
		}
	}
}

func TestProxyRemovesAllHeaders(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		n := newNode(t, hasValue(), pushed)
		var isFixed atomic.Bool
		proxy := serve(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if !isFixed.Load() || r.Header.Get("Content-Type") == "" ||
				r.Header.Get("Drystone-Requires") == "" {
				w.Header().Set("Drystone-Bare-Request", "true")
			}
			n.ServeHTTP(w, r)
		}))
		c := newClient(t, soon, proxy.URL)
		if _, err := c.Get(t.Context(), "k", ReadOptions{}); err != nil {
			t.Errorf("a read returns %v", err)
		}
		_, err := push(c, "")
		if !errors.Is(err, ErrNotApplied) || !strings.Contains(err.Error(), "proxy") ||
			len(n.requests()) != 1 {
			t.Errorf("after %d requests, a write returns %v", len(n.requests()), err)
		}
		isFixed.Store(true)
		if _, err := push(c, ""); err != nil {
			t.Errorf("after the proxy was fixed, a write returns %v", err)
		}
	})
}
