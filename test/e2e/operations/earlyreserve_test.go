package operations

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// TestReserveSharesTheEntryOfItsPush checks, at the leader and at the followers, that an idle
// worker's reserve is in the log entry of the push that feeds it.
func TestReserveSharesTheEntryOfItsPush(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Nodes: 3})
	pushes := map[string]string{
		"/v1/stacks/jobs/push": `{"values":["job"]}`,
		"/v1/txn":              `{"then":[{"do":"push","stack":"jobs","values":["job"]}]}`,
	}
	for _, url := range c.URLs() {
		for path, body := range pushes {
			// The reserve may not be asleep yet when the push arrives, so each try waits longer.
			headStart := 10 * time.Millisecond
			for !sharesEntry(t, url, path, body, headStart) {
				headStart *= 2
				if headStart > 20*time.Second {
					t.Fatalf("at %s, the reserve never shares the entry of %s", url, path)
				}
			}
		}
	}
}

// sharesEntry starts a waiting reserve, sends a push after headStart, and reports whether both have
// the same log index.
func sharesEntry(t *testing.T, url, path, body string, headStart time.Duration) bool {
	reserved := make(chan string, 1)
	go func() {
		reserve := `{"stacks":["jobs"],"lease_ms":3600000,"wait_ms":30000}`
		reserved <- indexOfWrite(t, url+"/v1/reserve", reserve)
	}()
	time.Sleep(headStart)
	pushed := indexOfWrite(t, url+path, body)
	return pushed == <-reserved
}

// indexOfWrite posts a JSON body, and returns the log index of the reply.
func indexOfWrite(t *testing.T, url, body string) string {
	request, err := http.NewRequest(http.MethodPost, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	request.Header.Set("Content-Type", "application/json")
	status, reply, header := e2e.SendWith(e2e.LongTimeoutClient, request)
	if status != http.StatusOK {
		t.Errorf("%s answers %d: %s", url, status, reply)
	}
	return header.Get("Drystone-Index")
}
