package client

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// hasValue answers like a node for a key whose value is not JSON.
func hasValue(headers ...string) step {
	return says(200, "ten", append([]string{"Content-Type", bytesType}, headers...)...)
}

func TestProxyChangesETag(t *testing.T) {
	for _, tag := range []string{`"r12"`, `W/"r12"`, `"r12-gzip"`, `W/"r12-br"`, `"r12"-gzip`, `r12`} {
		overPipes(t, func(t *testing.T) {
			c := newClient(t, soon, newNode(t, hasValue("ETag", tag)).URL)
			if v, err := c.Get(t.Context(), "k", ReadOptions{}); err != nil || v.Revision != "r12" {
				t.Errorf("the ETag %s gives the revision %q, and the error %v", tag, v.Revision, err)
			}
		})
	}
}

func TestProxyRemovesETag(t *testing.T) {
	for _, tag := range []string{"", `""`, `W/"3-a9f0"`, `"r12ab"`} {
		overPipes(t, func(t *testing.T) {
			n := newNode(t, hasValue("ETag", tag), says(200, "{}"))
			c := newClient(t, soon, n.URL)
			v, err := c.Get(t.Context(), "k", ReadOptions{})
			if err != nil || string(v.Value) != "ten" {
				t.Fatalf("with the ETag %s, Get returns %q and %v", tag, v.Value, err)
			}
			unchanged := Condition{Revision: v.Revision}
			_, putErr := c.Put(t.Context(), "k", nil, PutOptions{If: unchanged})
			_, deleteErr := c.Delete(t.Context(), "k", DeleteOptions{If: unchanged})
			for _, err := range []error{putErr, deleteErr} {
				if !errors.Is(err, ErrNotApplied) || !strings.Contains(err.Error(), "ETag") {
					t.Errorf("with the ETag %s, a conditional write returns %v", tag, err)
				}
			}
			if writes := len(n.requests()) - 1; writes != 0 {
				t.Errorf("with the ETag %s, the node got %d writes", tag, writes)
			}
		})
	}
}

func TestProxyChangesContentHeaders(t *testing.T) {
	for _, test := range []struct{ name, value, cause string }{
		{"Content-Type", bytesType + "; charset=utf-8", ""},
		{"Content-Type", "text/plain", "Content-Type"},
		{"Content-Encoding", "identity", ""},
		{"Content-Encoding", "UTF-8", ""},
		{"Content-Encoding", "br", "Content-Encoding"},
		{"Drystone-Index", "", "proxy"},
	} {
		overPipes(t, func(t *testing.T) {
			n := newNode(t, hasValue("ETag", `"r12"`, test.name, test.value))
			c := newClient(t, soon, n.URL)
			v, err := c.Get(t.Context(), "k", ReadOptions{})
			if test.cause == "" && string(v.Value) != "ten" ||
				!strings.Contains(fmt.Sprint(err), test.cause) {
				t.Errorf("%+v: Get returns %q and %v", test, v.Value, err)
			}
		})
	}
}

// asksForGzip is a program's transport that has decoded a response, and has left its header.
type asksForGzip struct{ http.RoundTripper }

func (a asksForGzip) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Accept-Encoding", "gzip")
	return a.RoundTripper.RoundTrip(r)
}

func TestOwnTransportMayLeaveContentEncoding(t *testing.T) {
	overPipes(t, func(t *testing.T) {
		n := newNode(t, hasValue("ETag", `"r12"`, "Content-Encoding", "gzip"))
		own := &http.Client{Transport: asksForGzip{httpOf(t).Transport}}
		c, err := New(Options{Endpoints: []string{n.URL}, Timeout: soon, HTTP: own})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		v, err := c.Get(t.Context(), "k", ReadOptions{})
		if err != nil || string(v.Value) != "ten" {
			t.Errorf("Get returns %q and %v", v.Value, err)
		}
	})
}

// streamsFrom answers like a node that never gets Last-Event-ID. Write 12 has changed three keys.
func streamsFrom(w http.ResponseWriter, r *http.Request) bool {
	switch r.URL.Path {
	case "/v1/kv":
		return says(200, `{"keys":[{"key":"k"}]}`, "Drystone-Op", "11")(w, r)
	case "/v1/kv/k":
		return hasValue("Drystone-Op", "12")(w, r) // without an ETag
	}
	from := r.URL.Query().Get("from")
	for _, id := range []string{"11", "12.1", "12.2", "12", "13", "14"} {
		if id == "14" || from != "" && opOf(id) >= opOf(from) {
			fmt.Fprintf(w, "id: %s\nevent: put\ndata: {\"key\":\"k\"}\n\n", id)
		}
	}
	w.(http.Flusher).Flush()
	return hangs(w, r)
}

func TestProxyRemovesHeadersOfWatch(t *testing.T) {
	for o, want := range map[*WatchOptions][]string{
		{After: "11"}:   {"12.1", "12.2", "12", "13", "14"},
		{After: "12.1"}: {"12.2", "12", "13", "14"},
		{After: "r12"}:  {"13", "14"},
		{List: true}:    {"", "11", "13", "14"},
	} {
		overPipes(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var ids []string
			for e, err := range newClient(t, soon, newNode(t, streamsFrom).URL).Watch(ctx, *o) {
				ids = append(ids, e.ID)
				if err != nil || e.ID == "14" {
					break
				}
			}
			if !slices.Equal(ids, want) {
				t.Errorf("%+v yields the events %q, want %q", o, ids, want)
			}
		})
	}
}

func TestProxyRemovesTTL(t *testing.T) {
	for want, headers := range map[time.Duration][]string{
		0:                 {"Drystone-Term", "2", "Drystone-Op", "12"},
		time.Second:       {"Drystone-Expires-In-Ms", "1000"},
		-time.Millisecond: {"ETag", `"r12"`},
	} {
		overPipes(t, func(t *testing.T) {
			c := newClient(t, soon, newNode(t, hasValue(headers...)).URL)
			v, err := c.Get(t.Context(), "k", ReadOptions{})
			if err != nil || string(v.Value) != "ten" || v.ExpiresIn != want {
				t.Errorf("with %q, Get returns %q, the TTL %v, and %v", headers, v.Value, v.ExpiresIn, err)
			}
		})
	}
}
