// Package httpproxy stands between a test's client and a node, and loses, cuts and duplicates HTTP
// requests.
package httpproxy

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"
)

// Faults are the shares, from 0 to 1, of requests and answers with each fault. A request meets
// at most one of Lose, Cut and Repeat, and an answer at most one of LoseReply and CutReply. If a
// request or its answer is lost, the client sees the connection break.
type Faults struct {
	Lose      float64 // the request does not arrive
	Cut       float64 // only a part of the request arrives
	Repeat    float64 // the request arrives twice, at the same time
	LoseReply float64 // the request arrives, its answer does not come back
	CutReply  float64 // only a part of the answer comes back
}

// Proxy passes on HTTP requests to a target, with faults. An answer never arrives twice, since TCP
// prevents that. It is safe for concurrent use.
type Proxy struct {
	target   string
	faults   Faults
	listener net.Listener
	server   *http.Server
	upstream *http.Transport
	ctx      context.Context
	close    context.CancelFunc
	running  sync.WaitGroup
}

// Listen opens a Proxy to a target, on a loopback port.
func Listen(target string, f Faults) (*Proxy, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	p := &Proxy{
		target: target, faults: f, listener: l,
		upstream: &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 64},
	}
	p.ctx, p.close = context.WithCancel(context.Background())
	p.server = &http.Server{Handler: http.HandlerFunc(p.pass)}
	p.running.Go(func() { p.server.Serve(l) })
	return p, nil
}

// Address returns the address at which it listens.
func (p *Proxy) Address() string { return p.listener.Addr().String() }

// Close closes it and all its connections, and waits until its goroutines have ended.
func (p *Proxy) Close() {
	p.close()
	ctx, end := context.WithTimeout(context.Background(), time.Second)
	defer end()
	if p.server.Shutdown(ctx) != nil {
		p.server.Close() // closes also connections that were opened and never used
	}
	p.upstream.CloseIdleConnections()
	p.running.Wait()
}

// pass passes on one request and its answer.
func (p *Proxy) pass(out http.ResponseWriter, in *http.Request) {
	body, err := io.ReadAll(in.Body)
	if err != nil {
		return
	}
	f, n := &p.faults, rand.Float64()
	switch {
	case n < f.Lose:
		breakOff(out, nil)
		return
	case n < f.Lose+f.Cut:
		p.half(p.request(in, body))
		breakOff(out, nil)
		return
	case n < f.Lose+f.Cut+f.Repeat:
		p.running.Go(func() { p.ask(in, body) })
	}
	reply, answer := p.ask(in, body)
	n = rand.Float64()
	switch {
	case reply == nil || n < f.LoseReply:
		breakOff(out, nil)
	case n < f.LoseReply+f.CutReply:
		var text bytes.Buffer
		reply.Body = io.NopCloser(bytes.NewReader(answer))
		reply.Write(&text)
		breakOff(out, text.Bytes()[:rand.IntN(text.Len())])
	default:
		for name, values := range reply.Header {
			out.Header()[name] = values
		}
		out.WriteHeader(reply.StatusCode)
		out.Write(answer)
	}
}

func (p *Proxy) request(in *http.Request, body []byte) *http.Request {
	r, err := http.NewRequestWithContext(p.ctx, in.Method, "http://"+p.target+in.RequestURI,
		bytes.NewReader(body))
	if err != nil {
		panic("httpproxy: a request that was read can't be made: " + err.Error())
	}
	r.Header = in.Header.Clone()
	return r
}

// ask passes on a request and reads the whole answer. The response is nil if there is none.
func (p *Proxy) ask(in *http.Request, body []byte) (*http.Response, []byte) {
	reply, err := p.upstream.RoundTrip(p.request(in, body))
	if err != nil {
		return nil, nil
	}
	defer reply.Body.Close()
	answer, err := io.ReadAll(reply.Body)
	if err != nil {
		return nil, nil
	}
	return reply, answer
}

// half passes on only the beginning of a request.
func (p *Proxy) half(r *http.Request) {
	d := net.Dialer{Timeout: 2 * time.Second}
	up, err := d.DialContext(p.ctx, "tcp", p.target)
	if err != nil {
		return
	}
	defer up.Close()
	var text bytes.Buffer
	r.Write(&text)
	up.Write(text.Bytes()[:rand.IntN(text.Len())])
}

// breakOff closes a connection after a part of the answer, which may be empty.
func breakOff(out http.ResponseWriter, part []byte) {
	c, _, err := http.NewResponseController(out).Hijack()
	if err != nil {
		return // it is broken already
	}
	c.Write(part)
	c.Close()
}
