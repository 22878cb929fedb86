package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
)

func TestRequestWithExpiredGeneratedKey(t *testing.T) {
	t.Parallel()
	n := newMemoryNode(t, nil)
	at := func(args ...string) []string { return append([]string{"--endpoints", n.url}, args...) }
	var pushed struct {
		RequestID string `json:"request_id"`
	}
	out := wantOK(t, at("--json", "push", "s", "a")...)
	if err := json.Unmarshal([]byte(out), &pushed); err != nil {
		t.Fatal(err)
	}
	own := client.NewKey()
	wantOK(t, at("--key", own, "push", "s", "a")...)
	n.service.With(func(s *webtest.Service) { s.LogTime += uint64(time.Hour.Milliseconds()) })
	wantOK(t, at("kv", "put", "k", "v")...) // only an entry advances log time

	for _, key := range []string{pushed.RequestID, own} {
		for _, args := range [][]string{
			{"request", key}, {"request", "--fence", key}, {"request", key},
			{"--key", key, "push", "s", "a"},
		} {
			_, errs, status := drystone(t, at(args...)...)
			if status != 3 || !strings.Contains(errs, "no longer known") {
				t.Errorf("%q exits with %d: %s", args, status, errs)
			}
		}
	}
	if size := wantOK(t, at("size", "s")...); size != "2\n" {
		t.Errorf("the stack has the size %s", size)
	}
	if _, errs, status := drystone(t, at("request", "--fence", client.NewKey())...); status != 1 {
		t.Errorf("the fence of a new key exits with %d: %s", status, errs)
	}
}
