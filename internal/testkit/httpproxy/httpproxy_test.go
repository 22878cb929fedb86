package httpproxy

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const manyRequests = 60

// asked sends numbered requests through a Proxy, and waits until each has arrived so many times. It
// returns how often each arrived completely, and its answers.
func asked(t *testing.T, f Faults, times int) (arrived map[string]int, answers []string) {
	t.Helper()
	var mu sync.Mutex
	arrived = map[string]int{}
	came := make(chan struct{}, 4*manyRequests)
	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		mu.Lock()
		defer mu.Unlock()
		arrived[string(body)]++
		came <- struct{}{}
		w.Header().Set("Name", r.Header.Get("Name"))
		w.WriteHeader(http.StatusAccepted)
		fmt.Fprintf(w, "%s %s", r.URL.EscapedPath(), body)
	}))
	defer target.Close()
	line, err := Listen(target.Listener.Addr().String(), f)
	if err != nil {
		t.Fatal(err)
	}
	transport := &http.Transport{}
	defer transport.CloseIdleConnections()
	for i := range manyRequests {
		r, err := http.NewRequest(http.MethodPost, "http://"+line.Address()+"/a%2Fb",
			strings.NewReader(fmt.Sprint("request ", i)))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Name", "value")
		answer := ""
		if reply, err := transport.RoundTrip(r); err == nil {
			body, err := io.ReadAll(reply.Body)
			reply.Body.Close()
			if err == nil {
				answer = fmt.Sprint(reply.StatusCode, reply.Header.Get("Name"), string(body))
			}
		}
		answers = append(answers, answer)
	}
	// The second copy of a request may arrive later. Closing the Proxy would end it.
	timeout := time.After(10 * time.Second)
	for range times * manyRequests {
		select {
		case <-came:
		case <-timeout:
			t.Fatal("not all have arrived")
		}
	}
	line.Close()
	target.Close()
	mu.Lock()
	defer mu.Unlock()
	return arrived, answers
}

func TestFaults(t *testing.T) {
	for _, x := range []struct {
		name            string
		faults          Faults
		arrive, answers int // of each request
	}{
		{"nothing", Faults{}, 1, 1},
		{"lose", Faults{Lose: 1}, 0, 0},
		{"cut", Faults{Cut: 1}, 0, 0},
		{"repeat", Faults{Repeat: 1}, 2, 1},
		{"lose replies", Faults{LoseReply: 1}, 1, 0},
		{"cut replies", Faults{CutReply: 1}, 1, 0},
	} {
		t.Run(x.name, func(t *testing.T) {
			arrived, answers := asked(t, x.faults, x.arrive)
			for i, answer := range answers {
				body, want := fmt.Sprint("request ", i), ""
				if x.answers > 0 {
					want = "202value/a%2Fb " + body
				}
				if arrived[body] != x.arrive || answer != want {
					t.Errorf("%s arrived %d times and was answered %q, want %d and %q", body, arrived[body],
						answer, x.arrive, want)
				}
			}
		})
	}
}

// TestSmallShares: with a small share of each fault, most requests succeed.
func TestSmallShares(t *testing.T) {
	arrived, answers := asked(t, Faults{Lose: 0.1, Cut: 0.1, Repeat: 0.1, LoseReply: 0.1}, 0)
	through := 0
	for _, answer := range answers {
		if answer != "" {
			through++
		}
	}
	if through < manyRequests/4 || through == manyRequests || len(arrived) < through {
		t.Errorf("of %d requests %d arrived and %d were answered", manyRequests, len(arrived), through)
	}
}
