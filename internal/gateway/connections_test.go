package gateway

import (
	"context"
	"io"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/node"
)

// port is a listener on loopback, in simulated time. Its node has 64 MiB of memory, so connections
// share 4 MiB, and those without a token 512 KiB. With 16 descriptors, it serves 6 connections, and
// accepts 2 more.
type port struct {
	*Connections
	t           *testing.T
	listener    net.Listener
	descriptors int
	gateway     *Gateway
}

func atPort(t *testing.T, cases map[string]func(*port)) {
	for name, run := range cases {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := &port{t: t, descriptors: 16, gateway: New(nil, Config{})}
				p.Connections = NewConnections(func() int { return p.descriptors },
					slog.New(slog.DiscardHandler))
				p.FitMemory(64<<20, false)
				var err error
				if p.listener, err = net.Listen("tcp", "127.0.0.1:0"); err != nil {
					t.Fatal(err)
				}
				defer p.listener.Close()
				time.Sleep(time.Second) // the time 0 stands for "never"
				run(p)
			})
		})
	}
}

// socket returns the node's end of a new TCP connection.
func (p *port) socket() *net.TCPConn {
	client, err := net.Dial("tcp", p.listener.Addr().String())
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { client.Close() })
	accepted, err := p.listener.Accept()
	if err != nil {
		p.t.Fatal(err)
	}
	p.t.Cleanup(func() { accepted.Close() })
	return accepted.(*net.TCPConn)
}

// connect returns a busy connection, or nil if the node refuses it. Each takes a millisecond.
func (p *port) connect() *Conn {
	time.Sleep(time.Millisecond)
	return p.add(p.socket())
}

func (p *port) connectMany(n int) (conns []*Conn) {
	for range n {
		conns = append(conns, p.connect())
	}
	return conns
}

// pipe carries a connection's data in memory, where a blocked read or write lets simulated time
// pass. It returns the client's end.
func (p *port) pipe(c *Conn) (client net.Conn) {
	c.stream, client = net.Pipe()
	p.t.Cleanup(func() { client.Close() })
	return client
}

// receive lets a connection read so many bytes.
func (p *port) receive(c *Conn, bytes int) error {
	go p.pipe(c).Write(make([]byte, bytes))
	_, err := c.Read(make([]byte, bytes))
	return err
}

// stall lets a connection write a reply that its client does not read.
func (p *port) stall(c *Conn) {
	p.pipe(c)
	go c.Write([]byte("reply"))
	synctest.Wait()
}

// trimFor calls Trim once a second.
func (p *port) trimFor(seconds int) {
	for range seconds {
		time.Sleep(time.Second)
		p.Trim()
	}
}

func (p *port) call(c *Conn) *Call {
	call := p.gateway.NewCall(Caller{Conn: c, Principal: Trusted})
	return &call
}

func (p *port) check(ok bool, failure string) {
	p.t.Helper()
	if !ok {
		p.t.Error(failure)
	}
}

func isClosed(c *net.TCPConn) bool { return c.SetDeadline(time.Time{}) != nil }

// expectClosed checks the positions of the connections that are closed.
func (p *port) expectClosed(conns []*Conn, want ...int) {
	p.t.Helper()
	var closed []int
	for i, c := range conns {
		if isClosed(c.TCPConn) {
			closed = append(closed, i)
		}
	}
	if !slices.Equal(closed, want) {
		p.t.Errorf("the connections %v are closed, want %v", closed, want)
	}
}

// expectCharged checks how many KiB the connections with and without a token hold.
func (p *port) expectCharged(shared, anonymous int64) {
	p.t.Helper()
	gotShared, _ := p.memory.shared.Usage()
	gotAnonymous, _ := p.memory.anonymous.Usage()
	if gotShared>>10 != shared || gotAnonymous>>10 != anonymous {
		p.t.Errorf("%d and %d KiB are charged, want %d and %d", gotShared>>10, gotAnonymous>>10, shared,
			anonymous)
	}
}

// scriptedListener returns its connections in turn. For nil, it has run out of file descriptors.
type scriptedListener struct {
	net.Listener
	conns []*net.TCPConn
}

func (l *scriptedListener) Accept() (net.Conn, error) {
	if len(l.conns) == 0 {
		return nil, net.ErrClosed
	}
	c := l.conns[0]
	l.conns = l.conns[1:]
	if c == nil {
		return nil, syscall.EMFILE
	}
	return c, nil
}

// At the limit, the connection that has been idle longest makes way, and never a busy one.
func TestConnectionLimit(t *testing.T) {
	atPort(t, map[string]func(*port){
		"follows descriptors and memory": func(p *port) {
			p.check(p.Max() == 6, "16 descriptors do not serve 6 connections")
			p.descriptors = 1 << 20
			p.check(p.Max() == 512, "16 MiB do not serve 512 connections")
			p.FitMemory(64<<20, true)
			p.check(p.Max() == 341, "16 MiB do not serve 341 connections with TLS")
			p.FitMemory(0, false)
			p.check(p.Max() == 1<<20-80, "unknown memory limits the connections")
			p.check(p.memory.shared.Size() == 256<<20, "unknown memory does not count as 4 GiB")
		},
		"busy connections": func(p *port) {
			conns := p.connectMany(9)
			p.check(conns[8] == nil, "a ninth connection was accepted")
			p.expectClosed(conns[:8])
			p.check(conns[5].CheckLimit() == nil, "the sixth connection is not served")
			p.check(conns[6].CheckLimit() != nil, "the seventh connection is served")
			conns[0].Close()
			conns[1].Close()
			p.check(conns[6].CheckLimit() == nil, "closed connections still count")
		},
		"idle connections": func(p *port) {
			conns := p.connectMany(6)
			conns[1].SetAuthenticated()
			for _, i := range []int{1, 4, 2} {
				conns[i].SetIdle(true)
				time.Sleep(time.Millisecond)
			}
			p.Trim()
			p.expectClosed(conns)
			p.connect()
			p.expectClosed(conns, 4)
			p.descriptors = 2
			p.Trim()
			p.expectClosed(conns, 1, 2, 4)
		},
		"stalled upload": func(p *port) {
			conns := p.connectMany(6)
			conns[2].SetUploading(true)
			conns[3].SetUploading(true)
			p.check(p.Usage() == ConnectionUsage{Open: 6, Uploading: 2}, "the usage is wrong")
			time.Sleep(2 * time.Second)
			p.receive(conns[2], 64<<10)
			p.expectCharged(0, 0) // its call is charged for the body
			p.connectMany(2)
			p.expectClosed(conns, 3)
		},
		"upload that has just begun": func(p *port) {
			conns := p.connectMany(6)
			conns[0].SetIdle(true)
			conns[0].SetIdle(false)
			conns[0].SetUploading(true)
			p.connect()
			p.expectClosed(conns)
		},
		"without a token": func(p *port) {
			p.RequireTokens()
			conns := p.connectMany(6)
			conns[0].SetAuthenticated()
			conns[0].SetIdle(true)
			time.Sleep(time.Millisecond)
			conns[1].SetAuthenticated()
			conns[1].SetIdle(true)
			p.connect()
			p.expectClosed(conns, 0) // the others have had no time to show a token
			time.Sleep(2 * time.Second)
			p.connect()
			p.expectClosed(conns, 0, 2)
		},
		"flood without a token": func(p *port) {
			p.RequireTokens()
			p.descriptors = 32
			conns := p.connectMany(12)
			conns[0].SetAuthenticated()
			conns[0].SetIdle(true)
			p.connect()
			p.expectClosed(conns, 1)
			p.trimFor(6)
			p.expectClosed(conns, 1)
			p.trimFor(3)
			p.check(p.Usage().Open == 1, "connections without a token are open after 9 s")
			p.check(len(p.anonymous) == 0 && p.anonymousCount == 0, "closed connections still count")
		},
		"flood from one machine": func(p *port) {
			p.RequireTokens()
			conns := p.connectMany(6)
			p.check(len(p.anonymous) == 1, "one machine counts as several")
			conns[0].source.connections--
			conns[0].source = &source{connections: 1} // the oldest one comes from another machine
			conns[5].Close()
			p.check(len(p.anonymous) == 1, "a machine with connections is forgotten")
			time.Sleep(2 * time.Second)
			p.connectMany(2)
			p.expectClosed(conns, 1, 5)
		},
		"accepting": func(p *port) {
			conns := p.connectMany(8)
			refused := p.socket()
			_, err := p.Listen(&scriptedListener{conns: []*net.TCPConn{refused}}).Accept()
			p.check(err == net.ErrClosed && isClosed(refused), "a ninth connection stays open")
			conns[0].SetIdle(true)
			began := time.Now()
			_, err = p.Listen(&scriptedListener{conns: []*net.TCPConn{nil}}).Accept()
			p.check(err == net.ErrClosed && time.Since(began) > 0, "no backoff without descriptors")
			p.expectClosed(conns, 0)
		},
		"blocked calls": func(p *port) {
			call := p.call(p.connect())
			var release func()
			for range 4 {
				release, _ = call.ReserveWait()
			}
			call.Operation = &operation.Description{Waits: true}
			e := call.Do(p.t.Context())
			p.check(e != nil && e.AtWaitLimit, "more than three quarters of the connections may block")
			release()
			p.check(p.Usage().Waiting == 3, "a finished wait still counts")
		},
	})
}

type handshake func() error

func (h handshake) Handshake() error { return h() }

// servingNode runs a function during each attempt, which then gets a reply of 30 KiB.
type servingNode struct {
	Node
	during func()
}

func (n servingNode) Submit(_ context.Context, a *node.Attempt) {
	n.during()
	a.Result = api.Result{Outcome: api.Applied, Reply: make([]byte, 30<<10)}
}

// A connection is charged for what it holds above 20 KiB. A byte of input counts four times, a
// small body three times, and a small reply twice.
func TestConnectionMemory(t *testing.T) {
	const free, all = 20 << 10, 4<<20 + 20<<10
	atPort(t, map[string]func(*port){
		"input": func(p *port) {
			c := p.connect()
			p.receive(c, 10<<10)
			p.expectCharged(0, 0)
			c.SetIdle(true)
			p.receive(c, 5<<10)
			p.check(!c.IsCharged(), "an ordinary request is charged")
			p.receive(c, 10<<10)
			p.expectCharged(40, 0)
			c.HoldInput(30 << 10)
			p.expectCharged(10, 0)
			c.HoldInput(0)
			p.expectCharged(0, 0)
			c.HoldInput(all)
			c.Close()
			p.check(!c.ReserveInput(1) && isClosed(c.TCPConn), "a closed connection gets memory")
			p.expectCharged(0, 0)
		},
		"token": func(p *port) {
			p.RequireTokens()
			c := p.connect()
			c.HoldInput(free + 300<<10)
			p.expectCharged(0, 300)
			p.check(c.HoldsScarceMemory(), "300 of 512 KiB are not scarce")
			c.SetAuthenticated()
			p.expectCharged(300, 0)
			p.check(!c.HoldsScarceMemory(), "300 KiB of 4 MiB are scarce")
			c.HoldInput(free + 3<<20)
			p.check(c.HoldsScarceMemory(), "3 of 4 MiB are not scarce")
		},
		"bodies": func(p *port) {
			call := p.call(p.connect())
			call.ClaimBody(p.t.Context(), 32<<10, 32<<10)
			p.expectCharged(76, 0)
			call.ClaimBody(p.t.Context(), 32<<10, 64<<10)
			p.check(call.caller.Conn.charge.payload.Load() == 32<<10, "a partial body has copies")
			call.ClaimBody(p.t.Context(), 64<<10, 64<<10)
			p.expectCharged(0, 0) // the byte budget has taken over
			call.holdReply(30 << 10)
			p.expectCharged(40, 0)
			call.Finish()
			p.expectCharged(0, 0)
		},
		"awaited names": func(p *port) {
			p.gateway = New(servingNode{during: func() {
				p.expectCharged(20, 0)
				p.check(p.Usage().Waiting == 1, "the blocked call does not count")
			}}, Config{})
			call := p.call(p.connect())
			call.Wait = time.Minute
			call.Operation = &operation.Description{
				Waits: true, Names: func([]byte) []string { return make([]string, 160) },
				Probe: func([]string) ([]byte, func([]byte) bool) { return nil, nil },
			}
			call.Do(p.t.Context())
			p.expectCharged(80, 0)
			p.check(p.Usage().Waiting == 0 && !call.Reusable(), "the wait has not ended as it should")
		},
		"used up": func(p *port) {
			hog, c := p.connect(), p.connect()
			hog.HoldInput(all)
			_, e := p.call(hog).ReserveWait()
			p.check(e != nil, "a call may block with scarce memory")
			_, e = p.call(c).ReserveWait()
			p.check(e == nil, "an ordinary call may not block")
			began := time.Now()
			e = p.call(c).ClaimBody(p.t.Context(), 32<<10, 32<<10)
			p.check(e != nil && time.Since(began) == 4975*time.Millisecond, "a body does not time out")
			c.SetIdle(true)
			p.check(p.receive(c, 10<<10) == errNoMemory, "input is read without memory")
			time.AfterFunc(time.Second, func() { hog.Close() })
			p.check(c.ReserveInput(1), "freed memory does not end the wait")
		},
		"closed while it waits": func(p *port) {
			hog, c := p.connect(), p.connect()
			hog.HoldInput(all)
			began := time.Now()
			time.AfterFunc(time.Second, func() { c.Close() })
			p.check(!c.ReserveInput(all) && time.Since(began) == time.Second, "the wait goes on")
		},
		"stalled clients": func(p *port) {
			conns := p.connectMany(5)
			writer, reader, served, ordinary := conns[0], conns[1], conns[2], conns[3]
			writer.HoldInput(2 << 20)
			reader.HoldInput(1 << 20)
			served.HoldInput(1 << 19)
			p.stall(writer)
			p.stall(ordinary)
			p.pipe(reader)
			reader.SetIdle(true)
			go reader.Read(make([]byte, 1))
			go io.Copy(io.Discard, p.pipe(served))
			served.Write([]byte("reply"))
			conns[4].HoldInput(free + 1)
			conns[4].SetIdle(true)
			p.receive(conns[4], 1)
			p.trimFor(2)
			p.expectClosed(conns) // memory is not short
			served.HoldInput(2 << 20)
			p.Trim()
			p.expectClosed(conns, 0, 1)
		},
		"far overdrawn": func(p *port) {
			conns := p.connectMany(2)
			conns[0].HoldInput(all)
			p.stall(conns[0])
			time.Sleep(100 * time.Millisecond)
			conns[1].HoldInput(1 << 20)
			p.expectClosed(conns)
			conns[1].HoldInput(3 << 20)
			p.expectClosed(conns, 0)
			p.check(p.Usage().Open == 1, "the closed connection still counts")
		},
		"write without blocking": func(p *port) {
			p.check(p.connect().TryWrite([]byte("reply")) == 5, "an empty socket does not take a reply")
		},
		"handshake": func(p *port) {
			c := p.connect()
			c.SetIdle(true)
			sends := func(bytes int) handshake { return func() error { return p.receive(c, bytes) } }
			p.check(c.Handshake(sends(16<<10)) == nil, "a handshake of 16 KiB fails")
			p.expectCharged(0, 0)
			p.check(c.Handshake(handshake(func() error { return io.EOF })) == io.EOF, "an error is lost")
			p.check(c.Handshake(sends(16<<10+1)) != nil, "a larger handshake succeeds")
		},
	})
}
