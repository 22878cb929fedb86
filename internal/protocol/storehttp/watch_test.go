package storehttp_test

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
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// watcher reads the events of a watch.
type watcher struct {
	t     testing.TB
	lines *bufio.Scanner
	leave context.CancelFunc
}

func startWatch(f *apitest.Server, query, last string) *watcher {
	f.T.Helper()
	ctx, cancel := context.WithTimeout(f.T.Context(), 20*time.Second)
	f.T.Cleanup(cancel)
	url := "http://" + f.Address + "/v1/watch" + query
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		f.T.Fatal(err)
	}
	if last != "" {
		r.Header.Set("Last-Event-ID", last)
	}
	reply, err := http.DefaultClient.Do(r)
	if err != nil {
		f.T.Fatal(err)
	}
	f.T.Cleanup(func() { reply.Body.Close() })
	if reply.StatusCode != 200 || reply.Header.Get("Content-Type") != "text/event-stream" {
		f.T.Fatalf("it answers %d %v", reply.StatusCode, reply.Header)
	}
	return &watcher{f.T, bufio.NewScanner(reply.Body), cancel}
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
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/before", []byte("x"))
	all, some := startWatch(f, "", ""), startWatch(f, "?prefix=b", "")
	f.Call("PUT", "/v1/kv/a", []byte("1\n"))
	f.Call("POST", "/v1/stacks/s/push", []byte("1"))
	f.JSON("POST", "/v1/txn", `{"then":[{"do":"put","key":"b","value":"/w==","encoding":"base64"},`+
		`{"do":"incr","key":"c"},{"do":"delete","key":"a"}]}`)
	f.Call("DELETE", "/v1/kv/b", nil)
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
		startWatch(f, "?from=1", id).hears(events[i+1:]...)
	}
	startWatch(f, "?from=5", "").hears(events[1:]...)
	startWatch(f, "?from=r5", "").hears(events[1:]...)
	f.API.Gateway().Drain()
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
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
	w := startWatch(f, "?prefix=quiet", "")
	f.Call("PUT", "/v1/kv/other", []byte("x"))
	late := time.AfterFunc(web.KeepAliveInterval-time.Second, w.leave)
	defer late.Stop()
	w.passes("2")
	f.Call("PUT", "/v1/kv/other", []byte("y"))
	f.API.Gateway().Drain()
	w.passes("3")
}

func TestBadWatches(t *testing.T) {
	f := apitest.Start(t)
	for _, id := range []string{"r3", "3.0", "3.", "-1"} {
		f.Call("GET", "/v1/watch", nil, "Last-Event-ID", id).
			WantProblem(t, 400, "bad_request", "not_applied")
	}
	f.Call("GET", "/v1/watch?from=r", nil).WantProblem(t, 400, "bad_parameter", "not_applied")
	f.Service.With(func(s *webtest.Service) { s.Refuse = api.CodeNoLeader })
	f.Call("GET", "/v1/watch", nil).WantProblem(t, 503, "no_leader", "not_applied")
}

// Every read has the op that it reflects, and a watch from it gets exactly the later changes.
func TestReadThenWatch(t *testing.T) {
	f := apitest.Start(t)
	f.Call("PUT", "/v1/kv/a", []byte("1"))
	f.Call("POST", "/v1/stacks/s/push", []byte("1"))
	for _, path := range []string{"/v1/kv/a", "/v1/kv/missing", "/v1/kv", "/v1/stacks/s/top"} {
		if op := f.Call("GET", path, nil).Header.Get("Drystone-Op"); op != "3" {
			t.Errorf("%s reflects op %q", path, op)
		}
	}
	op := f.JSON("POST", "/v1/txn", `{"then":[{"do":"get","key":"a"}]}`).Header.Get("Drystone-Op")
	f.Call("PUT", "/v1/kv/b", []byte("2"))
	startWatch(f, "", op).hears(`5 put {"key":"b","value":"2","revision":"r5"}`)
}

func TestWatchFromTheFuture(t *testing.T) {
	f := apitest.Start(t)
	f.Call("GET", "/v1/watch", nil, "Last-Event-ID", "2").
		WantProblem(t, 410, "compacted", "not_applied")
	f.Service.With(func(s *webtest.Service) {
		if last := s.Reads[len(s.Reads)-1]; last.Consistency != api.Linearizable {
			t.Error("it was refused without a linearizable read, though the node may only lag")
		}
	})
	f.Call("GET", "/v1/watch?from=3", nil).WantProblem(t, 410, "compacted", "not_applied")
	startWatch(f, "?from=2", "").passes("1")
}

func TestWatchQueue(t *testing.T) {
	slow.Long(t)
	t.Parallel()
	f := apitest.Start(t)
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
	f.Call("PUT", "/v1/kv/lock2", []byte("x"))
	wantTurn(startWatch(f, "?key=lock&queue=true", ""))
	f.Call("PUT", "/v1/kv/lock", []byte("x"))
	startWatch(f, "?key=lock&queue=true", "") // this waiter hangs
	second := startWatch(f, "?key=lock&queue=true&heartbeat=1ms", "")
	for range 6 {
		if !second.lines.Scan() || len(second.lines.Text()) > 1 {
			t.Fatalf("received %q in place of a heartbeat", second.lines.Text())
		}
	}
	f.Call("DELETE", "/v1/kv/lock", nil)
	wantTurn(second)
	for _, query := range []string{
		"queue=true", "key=a&prefix=a", "key=a&queue=true&from=1", "key=a&queue=x", "heartbeat=-1s",
	} {
		f.Call("GET", "/v1/watch?"+query, nil).WantProblem(t, 400, "bad_parameter", "not_applied")
	}
}
