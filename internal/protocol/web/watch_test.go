package web_test

import (
	"bufio"
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

// watcher reads the events of a watch.
type watcher struct {
	t     testing.TB
	lines *bufio.Scanner
	leave context.CancelFunc
}

func (f *front) watch(query, last string) *watcher {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 20*time.Second)
	f.t.Cleanup(cancel)
	url := "http://" + f.address + "/v1/watch" + query
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		f.t.Fatal(err)
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		f.t.Fatal(err)
	}
	f.t.Cleanup(func() { reply.Body.Close() })
	if reply.StatusCode != 200 || reply.Header.Get("Content-Type") != "text/event-stream" {
		f.t.Fatalf("it answers %d %v", reply.StatusCode, reply.Header)
	}
	return &watcher{f.t, bufio.NewScanner(reply.Body), cancel}
}

// hears expects these events next, each in a line: id, event and data.
func (w *watcher) hears(events ...string) {
	w.t.Helper()
	for _, want := range events {
		var got []string
		for w.lines.Scan() {
			switch line := w.lines.Text(); {
			case line == "" && len(got) == 1: // it says only how far the node is
				got = nil
				continue
			case line == "" && got != nil:
				if heard := strings.Join(got, " "); heard != want {
					w.t.Errorf("heard %s, not %s", heard, want)
				}
				got = nil
			case line != "" && line != ":":
				_, value, _ := strings.Cut(line, ": ")
				got = append(got, value)
				continue
			default:
				continue
			}
			break
		}
	}
}

// Who watches hears of each change once, and in order, whenever and wherever he leaves and comes
// back.
func TestWatch(t *testing.T) {
	f := newFront(t)
	f.call("PUT", "/v1/kv/before", []byte("x"))
	all, some := f.watch("", ""), f.watch("?prefix=b", "")
	f.call("PUT", "/v1/kv/a", []byte("1\n"))
	f.call("POST", "/v1/stacks/s/push", []byte("1"))
	f.json("POST", "/v1/txn", `{"then":[{"do":"put","key":"b","value":"/w==","encoding":"base64"},`+
		`{"do":"incr","key":"c"},{"do":"delete","key":"a"}]}`)
	f.call("DELETE", "/v1/kv/b", nil)
	events := []string{
		`3 put {"key":"a","value":"1\n","revision":"r3"}`,
		`5.1 put {"key":"b","value":"/w==","revision":"r5","encoding":"base64"}`,
		`5.2 put {"key":"c","value":"1","revision":"r5"}`,
		`5 delete {"key":"a","value":null,"revision":"r5"}`,
		`6 delete {"key":"b","value":null,"revision":"r6"}`,
	}
	all.hears(events...)
	some.hears(`5 put {"key":"b","value":"/w==","revision":"r5","encoding":"base64"}`, events[4])
	for i, e := range events[:4] {
		id, _, _ := strings.Cut(e, " ")
		f.watch("?from=1", id).hears(events[i+1:]...)
	}
	f.watch("?from=5", "").hears(events[1:]...)
	f.watch("?from=r5", "").hears(events[1:]...)
	f.api.Gateway().Drain()
	if all.lines.Scan(); all.lines.Scan() {
		t.Errorf("a node that stops says %q", all.lines.Text())
	}
}

// passes reads until the node says that there was nothing up to an op.
func (w *watcher) passes(id string) {
	w.t.Helper()
	for w.lines.Scan() {
		if w.lines.Text() == "id: "+id {
			return
		}
	}
	w.t.Errorf("the node has not said that it is at %s", id)
}

// Changes of other keys push the last event of a watcher out of what nodes keep. So a node tells
// him how far it is, soon and when it stops. He goes on from there, and has missed nothing.
func TestWatchOfQuietKeys(t *testing.T) {
	f := newFront(t)
	w := f.watch("?prefix=quiet", "")
	f.call("PUT", "/v1/kv/other", []byte("x"))
	late := time.AfterFunc(web.KeepAliveInterval-time.Second, w.leave)
	defer late.Stop()
	w.passes("2")
	f.call("PUT", "/v1/kv/other", []byte("y"))
	f.api.Gateway().Drain()
	w.passes("3")
}

func TestBadWatches(t *testing.T) {
	f := newFront(t)
	for _, id := range []string{"r3", "3.0", "3.", "-1"} {
		f.call("GET", "/v1/watch", nil, "Last-Event-ID", id).
			wantProblem(t, 400, "bad_request", "not_applied")
	}
	f.call("GET", "/v1/watch?from=r", nil).wantProblem(t, 400, "bad_parameter", "not_applied")
	f.service.With(func(s *webtest.Service) { s.Refuse = api.CodeNoLeader })
	f.call("GET", "/v1/watch", nil).wantProblem(t, 503, "no_leader", "not_applied")
}

// Every read has the op that it reflects, and a watch from it gets exactly the later changes.
func TestReadThenWatch(t *testing.T) {
	f := newFront(t)
	f.call("PUT", "/v1/kv/a", []byte("1"))
	f.call("POST", "/v1/stacks/s/push", []byte("1"))
	for _, path := range []string{"/v1/kv/a", "/v1/kv/missing", "/v1/kv", "/v1/stacks/s/top"} {
		if op := f.call("GET", path, nil).header.Get("Drystone-Op"); op != "3" {
			t.Errorf("%s reflects op %q", path, op)
		}
	}
	op := f.json("POST", "/v1/txn", `{"then":[{"do":"get","key":"a"}]}`).header.Get("Drystone-Op")
	f.call("PUT", "/v1/kv/b", []byte("2"))
	f.watch("", op).hears(`5 put {"key":"b","value":"2","revision":"r5"}`)
}

func TestWatchFromTheFuture(t *testing.T) {
	f := newFront(t)
	f.call("GET", "/v1/watch", nil, "Last-Event-ID", "2").
		wantProblem(t, 410, "compacted", "not_applied")
	f.service.With(func(s *webtest.Service) {
		if last := s.Reads[len(s.Reads)-1]; last.Consistency != api.Linearizable {
			t.Error("it was refused without a linearizable read, though the node may only lag")
		}
	})
	f.call("GET", "/v1/watch?from=3", nil).wantProblem(t, 410, "compacted", "not_applied")
	f.watch("?from=2", "").passes("1")
}

func TestWatchQueue(t *testing.T) {
	f := newFront(t)
	wantTurn := func(w *watcher) {
		t.Helper()
		got := ""
		for w.lines.Scan() {
			got += strings.TrimPrefix(w.lines.Text(), ":")
		}
		if got != "event: freedata: {}" || w.lines.Err() != nil {
			t.Errorf("received %q, %v", got, w.lines.Err())
		}
	}
	f.call("PUT", "/v1/kv/lock2", []byte("x"))
	wantTurn(f.watch("?key=lock&queue=true", ""))
	f.call("PUT", "/v1/kv/lock", []byte("x"))
	f.watch("?key=lock&queue=true", "") // this waiter hangs
	second := f.watch("?key=lock&queue=true&heartbeat=1ms", "")
	for range 6 {
		if !second.lines.Scan() || len(second.lines.Text()) > 1 {
			t.Fatalf("received %q in place of a heartbeat", second.lines.Text())
		}
	}
	f.call("DELETE", "/v1/kv/lock", nil)
	wantTurn(second)
	for _, query := range []string{
		"queue=true", "key=a&prefix=a", "key=a&queue=true&from=1", "key=a&queue=x", "heartbeat=-1s",
	} {
		f.call("GET", "/v1/watch?"+query, nil).wantProblem(t, 400, "bad_parameter", "not_applied")
	}
}
