package web_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/shares"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/store/native"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// budgetIs waits until the usage of the budget meets a condition.
func budgetIs(f *apitest.Server, what string, ok func(bytes int64, waiting int) bool) {
	f.T.Helper()
	budget := f.API.Gateway().Budget()
	for end := time.Now().Add(20 * time.Second); !ok(budget.Usage()); runtime.Gosched() {
		if time.Now().After(end) {
			bytes, waiting := budget.Usage()
			f.T.Fatalf("%s: %d bytes are claimed, and %d requests wait", what, bytes, waiting)
		}
	}
}

func unused(bytes int64, waiting int) bool { return bytes == 0 && waiting == 0 }

// With the budget used up, every request with a large body or reply is refused and changes nothing,
// and small requests go on. Afterwards the same requests succeed.
func TestBudgetRefusesLargeRequests(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	large := strings.Repeat("x", 100_000)
	f.Call("PUT", "/v1/kv/k", []byte(large))
	f.Call("POST", "/v1/decide/d", []byte(large))
	for range 5 {
		f.Call("POST", "/v1/stacks/s/push", []byte(large))
	}
	f.Call("POST", "/v1/stacks/s/pop", nil, "Idempotency-Key", "popped")
	requests := []struct{ method, path, body, key string }{
		{"PUT", "/v1/kv/other", `{"value":"` + large + `"}`, ""},
		{"GET", "/v1/kv/k", "", ""},
		{"GET", "/v1/stacks/s/items", "", ""},
		{"GET", "/v1/requests/popped", "", ""},
		{"POST", "/v1/stacks/s/pop", "", "popped"},
		{"POST", "/v1/stacks/s/pop", "", "new"},
		{"POST", "/v1/stacks/s/pop", `{"wait_ms":60000}`, ""},
		{"POST", "/v1/stacks/s/reserve", "", ""},
		{"POST", "/v1/decide/d", `{"value":"loses"}`, ""},
		{"POST", "/v1/txn", `{"then":[{"do":"incr","key":"n"},{"do":"get","key":"k"}]}`, ""},
	}
	send := func(i int, timeout string) apitest.Reply {
		r, headers := requests[i], []string{"Drystone-Timeout", timeout}
		if r.key != "" {
			headers = append(headers, "Idempotency-Key", r.key)
		}
		return f.JSON(r.method, r.path, r.body, headers...)
	}
	budgetIs(f, "at rest", unused)
	hog, ops := f.API.Gateway().Budget().Claim(), f.Service.Ops()
	hog.Set(shares.MaxDefaultInflight)
	for i, r := range requests {
		a := send(i, "40ms")
		for timeout := 80; a.Status == 408; timeout *= 2 { // a busy machine sent the body too late
			a = send(i, fmt.Sprint(timeout, "ms"))
		}
		p := a.WantProblem(t, 429, "overload", "not_applied")
		if !strings.Contains(p.Detail, "inflight") {
			t.Errorf("%s: the limit is not named: %s", r.path, p.Detail)
		}
	}
	if f.Service.Ops() != ops {
		t.Error("a refused request was applied")
	}
	f.Call("POST", "/v1/stacks/small/push", []byte("1"))
	if a := f.Call("POST", "/v1/stacks/small/pop", nil); a.Status != 200 {
		t.Errorf("a small pop gets %d", a.Status)
	}
	first := make(chan apitest.Reply)
	go func() { first <- send(0, "60s") }()
	budgetIs(f, "a large request waits", func(_ int64, waiting int) bool { return waiting == 1 })
	hog.Release()
	if a := <-first; a.Status != 200 {
		t.Errorf("the request that waited gets %d", a.Status)
	}
	for i, r := range requests[1:] {
		if a := send(i+1, "60s"); a.Status != 200 || !strings.Contains(a.Body, large) {
			t.Errorf("%s gets %d %.100s", r.path, a.Status, a.Body)
		}
	}
	f.Call("GET", "/v1/stacks/s/size", nil).Want(t, 200, `{"size":1}`+"\n")
	f.Call("GET", "/v1/kv/n", nil).Want(t, 200, "1")
	budgetIs(f, "at the end", unused)
}

func TestBudgetCountsWhatHasArrived(t *testing.T) {
	f := apitest.Start(t)
	conn, err := net.Dial("tcp", f.Address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	io.WriteString(conn, "POST /v1/txn HTTP/1.1\r\nHost: localhost\r\nDrystone-Timeout: 60\r\n"+
		"Content-Length: 6000000\r\n\r\n"+strings.Repeat(" ", 100_000))
	budgetIs(f, "a part of a body", func(bytes int64, _ int) bool {
		return bytes == 3*128<<10
	})
	conn.Close()
	budgetIs(f, "after its client has left", unused)
}

func TestLargeRepliesLeaveRoomInTheTable(t *testing.T) {
	f := apitest.Start(t)
	settings := api.DefaultSettings()
	settings.MaxRequestsBytes = 1 << 20
	f.Service.Set(settings)
	f.Call("PUT", "/v1/kv/k", []byte(strings.Repeat("x", 50_000)))
	read := func(i int) apitest.Reply {
		return f.JSON("POST", "/v1/txn", `{"then":[{"do":"get","key":"k"}]}`,
			"Idempotency-Key", fmt.Sprint("k", i))
	}
	for i := range 20 {
		read(i)
	}
	read(20).WantProblem(t, 429, "table_full", "not_applied")
	if a := f.Call("PUT", "/v1/kv/small", []byte("1"), "Idempotency-Key", "small"); a.Status != 200 {
		t.Errorf("a small write with a key gets %d", a.Status)
	}
	if a := read(0); a.Status != 200 || a.Header.Get("Idempotency-Replayed") == "" {
		t.Errorf("a retry gets %d", a.Status)
	}
}

func TestTooManyValues(t *testing.T) {
	f := apitest.Start(t)
	values := func(n int) string { return `"values":[""` + strings.Repeat(`,""`, n-1) + `]` }
	if a := f.JSON("POST", "/v1/stacks/s/push", "{"+values(native.MaxValues)+"}"); a.Status != 200 {
		t.Errorf("the largest push gets %d", a.Status)
	}
	step := `{"do":"push","stack":"s",` + values(native.MaxValues/2+1) + "}"
	for path, body := range map[string]string{
		"/v1/stacks/s/push": "{" + values(native.MaxValues+1) + "}",
		"/v1/txn":           `{"then":[` + step + "," + step + "]}",
	} {
		p := f.JSON("POST", path, body).WantProblem(t, 413, "value_too_large", "not_applied")
		if !strings.Contains(p.Detail, "10000") {
			t.Errorf("the limit is not named: %s", p.Detail)
		}
	}
}

// A value is rendered in steps, which may end anywhere within a character or a group of base64.
func TestLargeValuesInPieces(t *testing.T) {
	slow.Long(t)
	f := apitest.Start(t)
	for offset := range 4 {
		for _, unit := range []string{"\x01", "é", "€", "😀", "\xff\"a"} {
			value := strings.Repeat("a", offset) + strings.Repeat(unit, 40_000)
			f.Call("POST", "/v1/stacks/s/push", []byte(value))
			a := f.Call("POST", "/v1/stacks/s/pop", nil)
			var text struct{ Values []string }
			var binary struct{ Values [][]byte }
			same := json.Unmarshal([]byte(a.Body), &text) == nil && text.Values[0] == value
			if unit[0] == 0xff {
				same = json.Unmarshal([]byte(a.Body), &binary) == nil && string(binary.Values[0]) == value
			}
			if !same || a.Header.Get("Content-Length") != fmt.Sprint(len(a.Body)) {
				t.Errorf("%q after %d bytes comes back as %.60s, %v", unit, offset, a.Body, a.Header)
			}
		}
	}
}
