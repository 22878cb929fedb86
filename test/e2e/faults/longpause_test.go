package faults

import (
	"fmt"
	"io"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// A follower is paused for longer than the retention. The first copies of three writes wait in its
// sockets, while their retries are applied at the leader. No copy may take effect after the pause.
func TestLongPauseDoublesNoWrite(t *testing.T) {
	t.Parallel()
	const retention = 4 * time.Second
	c := proc.Start(t, proc.Options{
		Nodes: 3, RESP: true, Flags: []string{"--request-retention", retention.String()},
	})
	leader := c.WaitLeader()
	paused := c.Nodes[leader.ID%3]
	push := func(key string) string {
		return "POST /v1/stacks/mails/push HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n" +
			"Idempotency-Key: " + key + "\r\nContent-Length: 1\r\n\r\n" + key[:1]
	}
	sendAll := func(n *proc.Node) (conns []net.Conn) {
		for _, request := range []struct{ address, text string }{
			{n.HTTP, push("key")},
			{n.HTTP, push("slot:ABCDEFGHIJKLMNOPQRSTUVWXYZ:1")},
			{n.RESP, "ONCE once LPUSH mails o\r\nQUIT\r\n"},
		} {
			conn, err := net.Dial("tcp", request.address)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { conn.Close() })
			fmt.Fprint(conn, request.text)
			conns = append(conns, conn)
		}
		return conns
	}
	awaitReplies := func(conns []net.Conn) {
		for _, conn := range conns {
			conn.SetDeadline(time.Now().Add(proc.Timeout))
			if _, err := io.Copy(io.Discard, conn); err != nil {
				t.Fatal(err)
			}
		}
	}

	time.Sleep(time.Second) // the follower reads the retention from its status four times a second
	paused.Pause()
	copies := sendAll(paused)
	awaitReplies(sendAll(leader))
	time.Sleep(2 * retention)
	paused.Resume()
	awaitReplies(copies)
	items := e2e.Items(t, leader.URL(), "mails")
	slices.Sort(items)
	if !slices.Equal(items, []string{"k", "o", "s"}) {
		t.Errorf("three writes with keys have left the items %q", items)
	}
	poll.Eventually(t, "the resumed node accepts keys again", func() bool {
		awaitReplies(sendAll(paused))
		return len(e2e.Items(t, leader.URL(), "mails")) > len(items)
	})
}
