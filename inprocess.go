package drystone

import (
	"bytes"
	"io"
	"net/http"

	"github.com/drystone-store/drystone/internal/web"
)

// inProcess takes the requests of a node's own client to that node, without a network.
type inProcess struct{ *Node }

// RoundTrip has the node answer a request.
func (n inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	if n.closing.Load() {
		return nil, http.ErrServerClosed
	}
	w := &response{header: http.Header{}}
	r = r.Clone(web.WithCaller(r.Context()))
	r.Host, r.RequestURI = r.URL.Host, r.URL.RequestURI()
	n.ServeHTTP(w, r)
	if w.status == 0 {
		w.status = http.StatusOK
	}
	// It is for clients far away: here it would hold up all other calls, too.
	w.header.Del("Retry-After")
	return &http.Response{
		StatusCode: w.status, Header: w.header, Request: r, ContentLength: int64(w.body.Len()),
		Body: io.NopCloser(&w.body),
	}, nil
}

// response gathers an answer in memory.
type response struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (w *response) Header() http.Header         { return w.header }
func (w *response) Write(b []byte) (int, error) { return w.body.Write(b) }
func (w *response) WriteHeader(status int)      { w.status = status }
