package web_test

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

// contract stands before a front, and holds every exchange against openapi.json.
type contract struct {
	front *web.API

	busy   sync.WaitGroup
	mu     sync.Mutex
	exempt []string // the path templates of routes that the test has added
	broken []string
	met    map[string]bool // the responses that have occurred, as "OPERATION STATUS"
	seen   [][]byte        // the finished exchanges, in the format of golden files
}

func newContract(front *web.API) *contract {
	return &contract{front: front, met: map[string]bool{}}
}

func (c *contract) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.busy.Add(1)
	defer c.busy.Done()
	sent := &recorded{ReadCloser: r.Body}
	if r.Body != http.NoBody {
		r.Body = sent
	}
	reply := &recorder{ResponseWriter: w}
	c.front.ServeHTTP(reply, r) // if the handler panics, there is no reply to check
	c.look(r, sent.kept.Bytes(), answer{status: reply.status, header: reply.header, body: reply.body.String()})
}

func (c *contract) look(r *http.Request, sent []byte, a answer) {
	c.mu.Lock()
	c.seen = append(c.seen, append(append(goldenRequest(r, sent), "\n--> "...), a.golden()...))
	c.mu.Unlock()
	path := sentPath(r.URL)
	if c.isExempt(path) {
		return
	}
	o, response, err := served().check(r, sent, a)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil:
		c.broken = append(c.broken, r.Method+" "+path+"?"+r.URL.RawQuery+"\n"+string(a.golden())+
			err.Error())
	case o != nil:
		c.met[o.id+" "+response] = true
	}
}

// end waits for the exchanges under way, and returns those that are not as documented.
func (c *contract) end() string {
	c.busy.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return strings.Join(c.broken, "\n\n")
}

// exchanges are those that have ended.
func (c *contract) exchanges() [][]byte {
	c.busy.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.seen
}

// recorded keeps what is read of a body.
type recorded struct {
	io.ReadCloser
	kept bytes.Buffer
}

func (r *recorded) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	r.kept.Write(p[:n])
	return n, err
}

// recorder keeps what is sent.
type recorder struct {
	http.ResponseWriter
	status int
	header http.Header
	body   bytes.Buffer
}

func (r *recorder) WriteHeader(status int) {
	r.status, r.header = status, r.Header().Clone()
	r.ResponseWriter.WriteHeader(status)
}

func (r *recorder) Write(p []byte) (int, error) {
	if r.status == 0 {
		r.WriteHeader(http.StatusOK)
	}
	r.body.Write(p)
	return r.ResponseWriter.Write(p)
}

// Unwrap is for http.ResponseController.
func (r *recorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// skip exempts a route, such as "GET /a/{name}", that a test has added and openapi.json lacks.
func (c *contract) skip(route string) {
	_, path, _ := strings.Cut(route, " ")
	c.mu.Lock()
	defer c.mu.Unlock()
	c.exempt = append(c.exempt, path)
}

func (c *contract) isExempt(path string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(c.exempt, func(template string) bool { return matches(template, path) })
}

// sentPath returns the path of a URL with the escapes that the client has used.
func sentPath(u *url.URL) string { return cmp.Or(u.RawPath, u.EscapedPath(), "/") }
