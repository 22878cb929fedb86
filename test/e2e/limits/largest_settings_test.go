package limits

import (
	"context"
	"flag"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/store/execution"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

var largestMiB = flag.Int("largest.mib", 512, "memory of each node of TestLargestOfTheSettings")

// The data has groups of seven keys of 500 bytes and one digit, so every page has a digit.
const (
	addGroups = `local value = ('v'):rep(500)
		for group = ARGV[1] + 1, ARGV[2] + 0 do
			for i = 1, 7 do redis.call('set', 1e7 + group .. ':' .. i, value) end
			redis.call('set', 1e7 + group, 0)
		end`
	rewriteDigits = `local digit = (redis.call('get', 1e7 + 1) + 1) % 10
		for group = 1, ARGV[1] + 0 do redis.call('set', 1e7 + group, digit) end `
	fillMemory = "local t = {} for i = 1, 1/0 do t[i] = ('x'):rep(1e4) .. i end"
)

// TestLargestOfTheSettings fills three nodes to their quota, and sends the largest requests that
// their default settings allow: each alone, and then from many clients. No node ends, and all
// restart. The full form is -largest.clients 200 -largest.for 5s, also with -largest.mib 4096.
func TestLargestOfTheSettings(t *testing.T) {
	slow.Nightly(t)
	var o proc.Options
	o.RESP, o.Binary = true, withMemory(t, proc.Binary(t), *largestMiB)
	o.Flags = append(o.Flags, "--resp-wait", "1m") // so that no request gives up early
	c := limited{proc.Start(t, o), t}
	settings := c.Node(1).WaitStatus("the settings", func(s api.Status) bool {
		return s.Settings.MaxScriptSteps == api.NewClusterSteps
	}).Settings
	value := strings.Repeat("v", int(settings.MaxValueBytes)-1024)
	inReply := max(execution.MaxReplyBytes, settings.MaxReplyBytes()) / len(value)
	c.answerOf([]string{"SET", "large", value})
	c.answerOf([]string{"RPUSH", "ordinary", "1"})
	whole := inMulti(api.MaxRequestBytes/len(value), "SET", "large", value)
	if reply := c.answerOf(whole...); reply.Kind != '*' {
		t.Errorf("an empty node answers the largest MULTI with %s", reply)
	}
	c.crowdOverRESP("at empty nodes", string(respclient.Encode(whole...)))
	groups := c.fillWithGroups()
	full := e2e.NodeStatus(t, c.Node(1))
	room := int(shares.RequestRoom(int64(full.MemoryBytes), int64(full.DataBytes)))
	if room = min(max(room, 6<<20), api.MaxRequestBytes); room < api.MaxRequestBytes-len(value) {
		if reply := c.answerOf(whole...); !strings.Contains(reply.Text, "more memory") {
			t.Errorf("a full node answers the largest MULTI with %s", reply)
		}
	}
	inRequest := room / len(value)
	eval := func(script string, argument int) [][]string {
		return [][]string{{"EVAL", script, "0", fmt.Sprint(argument)}}
	}
	push := func(times int, item string) [][]string {
		return [][]string{append([]string{"RPUSH", "list"}, slices.Repeat([]string{item}, times)...)}
	}
	var all []string
	for _, r := range []struct {
		name     string
		commands [][]string
		refusal  string
	}{
		{"every page", eval(rewriteDigits, groups), ""},
		{"every page, undone", eval(rewriteDigits+fillMemory, groups), pastBytes},
		{"the largest MULTI", inMulti(inRequest, "SET", "large", value), ""},
		{"the largest push", push(inRequest, value), "OOM"},
		{"the most items", push(api.MaxRequestBytes/43, value[:10]), "OOM"},
		{"a MULTI's reply", inMulti(inReply, "GETEX", "large", "PERSIST"), ""},
		{"a script's reply", eval("local t = {redis.call('get', 'large')} "+
			"for i = 2, ARGV[1] + 0 do t[i] = t[1] end return t", inReply), ""},
	} {
		// A node whose heap is full for the moment refuses any write with OOM.
		c.untilOverRESP(c.Node(1), r.name, func(*respclient.Conn) (bool, error) {
			reply := c.answerOf(r.commands...)
			expected := (reply.Kind == '-') == (r.refusal != "") && strings.Contains(reply.Text, r.refusal)
			if !expected && reply.ErrorCode() != "OOM" {
				t.Fatalf("%s: %.300s", r.name, reply.Text)
			} else if !expected {
				t.Logf("%s: %s", r.name, reply.Text)
			}
			return expected, nil
		})
		sent := string(respclient.Encode(r.commands...))
		all = append(all, sent)
		c.crowdOverRESP(r.name, sent)
	}
	c.crowdOverRESP("all at once", all...)
	c.expireStoredReplies()

	// Large entries make a snapshot due, and the scripts behind them run while it is saved.
	last := e2e.NodeStatus(t, c.Node(1)).SnapshotIndex
	c.untilOverRESP(c.Node(1), "until a snapshot", func(*respclient.Conn) (bool, error) {
		reply := c.answerOf(inMulti(inRequest, "SET", "large", value)...)
		saving, _ := filepath.Glob(filepath.Join(c.Node(1).Dir, "snap-*.tmp"))
		if len(saving) > 0 {
			t.Log("the scripts begin during a snapshot")
		}
		return len(saving) > 0 || e2e.NodeStatus(t, c.Node(1)).SnapshotIndex > last,
			fmt.Errorf("%.300s", reply.Text)
	})
	c.answerOf(slices.Concat(eval(rewriteDigits, groups), eval(rewriteDigits+fillMemory, groups))...)
	c.alive("during a snapshot")
	c.restart()
	digits := c.answerOf([]string{"MGET", "10000001", fmt.Sprint(10_000_000 + groups)}).Texts()
	if c.alive("after the restart"); len(digits) != 2 || digits[0] == "" || digits[0] != digits[1] {
		t.Errorf("the first and the last digit are %q", digits)
	}
}

// expireStoredReplies shortens the retention, as the manual advises for a full deduplication table.
// On a slow machine, some of a crowd's writes end with an unknown outcome, so their large replies
// stay in that table. Together with data at the quota they fill the heap, and writes are refused.
func (c limited) expireStoredReplies() {
	c.t.Logf("the stored replies take %d MiB", e2e.NodeStatus(c.t, c.Node(1)).RequestsBytes>>20)
	poll.Succeeds(c.t, "a shorter retention", func() error {
		out, status := e2e.RunCommand(c.t, "--endpoints", c.Node(1).URL(),
			"settings", "set", "request-retention", "10s")
		if status != 0 {
			return fmt.Errorf("exit %d: %s", status, out)
		}
		return nil
	})
}

// answerOf is lastReply at node 1, and retries if the connection is closed.
func (c limited) answerOf(commands ...[]string) (reply respclient.Reply) {
	c.alive(commands[0][0])
	c.untilOverRESP(c.Node(1), commands[0][0], func(conn *respclient.Conn) (_ bool, err error) {
		reply, err = lastReply(conn, commands)
		return err == nil, err
	})
	return reply
}

// fillWithGroups runs addGroups up to the quota, and returns the number of groups.
func (c limited) fillWithGroups() (groups int) {
	c.untilOverRESP(c.Node(1), "fill", func(*respclient.Conn) (bool, error) {
		next := groups + 4**largestMiB
		reply := c.answerOf([]string{"EVAL", addGroups, "0", fmt.Sprint(groups), fmt.Sprint(next)})
		if reply.Kind != '-' {
			groups = next
		}
		s := e2e.NodeStatus(c.t, c.Node(1))
		return s.Settings.AtQuota(s.DataBytes), fmt.Errorf("%s", reply)
	})
	return groups
}

// crowdOverRESP sends the requests from many clients, which read slowly or never.
func (c limited) crowdOverRESP(name string, requests ...string) {
	var clients atomic.Int64
	c.crowdOf(name, func(ctx context.Context, n *proc.Node, reads bool) {
		if conn, err := net.Dial("tcp", n.RESP); err == nil {
			conn.(*net.TCPConn).SetLinger(0) // or the next crowd waits for the rest of these uploads
			stallOn(ctx, conn, reads, requests[int(clients.Add(1))%len(requests)])
		}
	})
}
