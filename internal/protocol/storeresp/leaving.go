package storeresp

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/drystone-store/drystone/internal/store/redis"
)

// The end of a connection's input does not prove that its client has left: `echo LPOP q | nc` only
// half-closes, and reads the reply. So the node assumes that the client has left only with a second
// sign: the command has blocked, or has waited for longer than stalledClient, or the master has
// just changed.

// stalledClient is the wait after which a client may have timed out, and resent its command on
// another connection.
const stalledClient = time.Second

// switchWindow is how long after a change of the master the node assumes that a client which closes
// its connection has moved to the new master.
const switchWindow = 2 * time.Second

// A client that seems to have left for a new master may have only half-closed its connection, as a
// bulk load does, and may still be reading. So before the node closes such a connection, it sends
// one of these errors in place of the missing replies.
const (
	errRestNotRun = redis.ReplyError("TRYAGAIN " + closedAtChange + "This command and all behind it " +
		"were not run. Send them again on a new connection.")
	errRestUnknown = redis.ReplyError("UNKNOWN " + closedAtChange + "The commands without a reply " +
		"may have taken effect, but popped items are put back. Read the data to find out.")

	closedAtChange = "The client closed its sending side during a change of the master. "
)

var processStart = time.Now()

// uptime returns the monotonic time since the process started, in nanoseconds. Unlike a time.Time,
// it fits into an atomic.Int64.
func uptime() int64 { return int64(time.Since(processStart)) }

// hasAbandoned reports whether the client has given up on the current command. waited is how long
// the command has waited at this node, not counting its wait for memory.
func (c *conn) hasAbandoned(waited time.Duration) bool {
	mayHaveTimedOut := c.memory.queued+waited > stalledClient || c.server.pauses.recent()
	return mayHaveTimedOut && c.socket.hasEnded() || c.hasLeftForNewMaster()
}

// hasLeftForNewMaster reports whether the master has changed within the last switchWindow, and the
// client has closed its connection (see hasClosedAfterReply). Such a client resends its commands to
// the new master. The result is false for a connection that was opened after the change.
func (c *conn) hasLeftForNewMaster() bool {
	changedAt := c.server.sentinel.ChangedAt()
	return changedAt.After(c.began) && time.Since(changedAt) < switchWindow && c.hasClosedAfterReply()
}

// hasClosedAfterReply reports whether the connection was killed, or its input has ended and it has
// been sent at least one reply. Without a reply, the end of the input proves little: a client such
// as nc half-closes right after sending, and then reads its replies.
func (c *conn) hasClosedAfterReply() bool {
	return c.socket.killed.Load() || c.out.outbox.written > 0 && c.socket.hasEnded()
}

// departure detects that a client leaves while its request waits. It polls the socket only after
// stalledClient, so a quick request costs no system call and no allocation.
type departure struct{ watcher *watcher }

// watcher is the state that a departure shares with its timer. It is reused for as long as requests
// end before the timer fires.
type watcher struct {
	socket  *socket
	left    context.Context
	leave   func()
	timer   *time.Timer
	waiting atomic.Bool
	endsAt  atomic.Int64 // the uptime at which left ends even if the client stays
}

// watch returns a context that ends if the client leaves before the call of stop. It also ends
// after limit, unless that is 0.
func (d *departure) watch(s *socket, limit time.Duration) context.Context {
	if d.watcher == nil {
		w := &watcher{socket: s}
		w.left, w.leave = context.WithCancel(context.Background())
		w.timer = time.AfterFunc(time.Hour, w.poll)
		d.watcher = w
	}
	w := d.watcher
	firstPoll, endsAt := stalledClient, int64(math.MaxInt64)
	if limit > 0 {
		firstPoll = min(firstPoll, limit)
		endsAt = uptime() + int64(limit)
	}
	w.endsAt.Store(endsAt)
	w.waiting.Store(true)
	w.timer.Reset(firstPoll)
	return w.left
}

func (d *departure) stop() {
	d.watcher.waiting.Store(false)
	if !d.watcher.timer.Stop() {
		d.watcher = nil // its context has ended, or a poll that is still running may end it
	}
}

func (w *watcher) poll() {
	if !w.waiting.Load() {
		return
	}
	remaining := time.Duration(w.endsAt.Load() - uptime())
	if remaining <= 0 || w.socket.hasEnded() {
		w.leave()
		return
	}
	w.timer.Reset(min(remaining, retryBackoff))
}

// pauses detects that the whole process has been paused, as in a suspended virtual machine. After a
// pause, a command that has just been read may have waited in the kernel for a long time.
type pauses struct{ lastTick, resumed atomic.Int64 }

// tick records that the process is running. It must be called several times per stalledClient.
func (p *pauses) tick() {
	now := uptime()
	if last := p.lastTick.Load(); last != 0 && now-last > int64(stalledClient) {
		p.resumed.Store(now)
	}
	p.lastTick.Store(now)
}

func (p *pauses) recent() bool {
	since, last, resumed := uptime()-int64(stalledClient), p.lastTick.Load(), p.resumed.Load()
	return last != 0 && last < since || resumed != 0 && resumed > since
}
