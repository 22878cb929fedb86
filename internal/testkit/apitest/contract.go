package apitest

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"github.com/drystone-store/drystone/internal/protocol/web"
)

// Contract wraps an API, and checks every exchange against openapi.json.
type Contract struct {
	api *web.API

	busy       sync.WaitGroup
	Mu         sync.Mutex
	exempt     []string // the path templates of routes that the test has added
	violations []string
	Covered    map[string]bool // the responses that have occurred, as "OPERATION STATUS"
	Transcript [][]byte        // the finished exchanges, in the format of golden files
}

func newContract(front *web.API) *Contract {
	return &Contract{api: front, Covered: map[string]bool{}}
}

// ServeHTTP passes a request to the API, and records and checks the exchange.
func (c *Contract) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.busy.Add(1)
	defer c.busy.Done()
	sent := &bodyRecorder{ReadCloser: r.Body}
	if r.Body != http.NoBody {
		r.Body = sent
	}
	reply := &replyRecorder{ResponseWriter: w}
	c.api.ServeHTTP(reply, r) // if the handler panics, there is no reply to check
	c.check(r, sent.content.Bytes(),
		Reply{Status: reply.status, Header: reply.header, Body: reply.body.String()})
}

func (c *Contract) check(r *http.Request, sent []byte, a Reply) {
	c.Mu.Lock()
	c.Transcript = append(c.Transcript,
		append(append(goldenRequest(r, sent), "\n--> "...), a.Golden()...))
	c.Mu.Unlock()
	path := sentPath(r.URL)
	if c.isExempt(path) {
		return
	}
	o, response, err := StoreDocument().check(r, sent, a)
	c.Mu.Lock()
	defer c.Mu.Unlock()
	switch {
	case err != nil:
		c.violations = append(c.violations, r.Method+" "+path+"?"+r.URL.RawQuery+"\n"+string(a.Golden())+
			err.Error())
	case o != nil:
		c.Covered[o.ID+" "+response] = true
	}
}

// end waits for the exchanges in flight, and returns a description of all violations.
func (c *Contract) end() string {
	c.busy.Wait()
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return strings.Join(c.violations, "\n\n")
}

// Exchanges waits for the exchanges in flight, and returns all exchanges in the format of golden
// files.
func (c *Contract) Exchanges() [][]byte {
	c.busy.Wait()
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return c.Transcript
}

// bodyRecorder records the bytes that a handler reads from a request body.
type bodyRecorder struct {
	io.ReadCloser
	content bytes.Buffer
}

func (r *bodyRecorder) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.content.Write(p[:n])
	return n, err
}

// replyRecorder records the response that a handler writes.
type replyRecorder struct {
	http.ResponseWriter
	status int
	header http.Header
	body   bytes.Buffer
}

func (r *replyRecorder) WriteHeader(status int) {
	r.status, r.header = status, r.Header().Clone()
	r.ResponseWriter.WriteHeader(status)
}

func (r *replyRecorder) Write(p []byte) (int, error) {
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	r.body.Write(p)
	return r.ResponseWriter.Write(p)
}

// Unwrap returns the wrapped writer, so that http.ResponseController can reach it.
func (r *replyRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// Skip exempts a route, such as "GET /a/{name}", from the check. Use it for a route that a test has
// added, and that openapi.json therefore lacks.
func (c *Contract) Skip(route string) {
	_, path, _ := strings.Cut(route, " ")
	c.Mu.Lock()
	defer c.Mu.Unlock()
	c.exempt = append(c.exempt, path)
}

func (c *Contract) isExempt(path string) bool {
	c.Mu.Lock()
	defer c.Mu.Unlock()
	return slices.ContainsFunc(c.exempt, func(template string) bool { return matches(template, path) })
}

// sentPath returns the path of a URL with the escapes that the client has used.
func sentPath(u *url.URL) string { return cmp.Or(u.RawPath, u.EscapedPath(), "/") }
