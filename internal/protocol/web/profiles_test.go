package web_test

import (
	"compress/gzip"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"runtime/pprof"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/protocol/web"
	"github.com/drystone-store/drystone/internal/protocol/web/webtest"
	"github.com/drystone-store/drystone/internal/testkit/apitest"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// These tests are not parallel, because a process has one CPU profiler.

const profilesPath = "/debug/pprof/"

func getProfile(ctx context.Context, h http.Handler, name string) apitest.Reply {
	w := httptest.NewRecorder()
	url := "http://localhost" + profilesPath + name
	h.ServeHTTP(w, httptest.NewRequestWithContext(ctx, "GET", url, nil))
	return apitest.Reply{Status: w.Code, Header: w.Header(), Body: w.Body.String()}
}

// wantProfile checks a reply's status, and a part of its text or of its decompressed content.
func wantProfile(t *testing.T, r apitest.Reply, status int, part string) {
	t.Helper()
	if !strings.HasPrefix(r.Header.Get("Content-Type"), "text/plain") {
		unzipped, err := gzip.NewReader(strings.NewReader(r.Body))
		if err != nil {
			t.Fatalf("%d %.200q: %v", r.Status, r.Body, err)
		}
		content, err := io.ReadAll(unzipped)
		if err != nil {
			t.Fatal(err)
		}
		r.Body = string(content)
	}
	if r.Status != status || !strings.Contains(r.Body, part) || r.Header.Get("X-Go-Pprof") == "" {
		t.Errorf("got %d %v %.200q, want %d with %q", r.Status, r.Header, r.Body, status, part)
	}
}

func TestProfileParameters(t *testing.T) {
	f := apitest.Start(t)
	for _, c := range []struct {
		name   string
		status int
		part   string
	}{
		{"heap?gc=1", 200, "inuse_space"},
		{"heap?debug=1", 200, "heap profile: "},
		{"allocs?debug=0", 200, "alloc_space"},
		{"goroutine", 200, "TestProfileParameters"},
		{"goroutine?debug=1", 200, "goroutine profile: total"},
		{"goroutine?debug=2", 200, "[running]:"},
		{"goroutine?debug=3", 400, "from 0 to 2"},
		{"allocs?seconds=5", 400, "-base"},
		{"profile?seconds=61", 400, "from 1 to 60"},
		{"profile?seconds=0", 400, "from 1 to 60"},
		{"profile?second=1", 400, "Unknown parameter"},
		{"profile?debug=1", 400, "no text format"},
		{"cmdline", 404, "heap, allocs or goroutine"},
		{"", 404, "heap, allocs or goroutine"},
	} {
		wantProfile(t, f.Call("GET", profilesPath+c.name, nil), c.status, c.part)
	}
}

func TestProfileEndsEarly(t *testing.T) {
	slow.Long(t)
	for cause, status := range map[string]int{"disconnect": 0, "revocation": 401, "shutdown": 503} {
		t.Run(cause, func(t *testing.T) {
			f := apitest.Start(t)
			f.RequireTokens(auth.Grant{Name: "root", Role: operation.Admin})
			ctx, disconnect := context.WithCancel(t.Context())
			defer disconnect()
			url := "http://" + f.Address + profilesPath + "profile?seconds=60"
			r, _ := http.NewRequestWithContext(ctx, "GET", url, nil)
			r.Header.Set("Authorization", "Bearer secret-root")
			answered := make(chan int, 1)
			began := time.Now()
			go func() {
				defer close(answered)
				if reply, err := f.Client.Do(r); err == nil {
					reply.Body.Close()
					answered <- reply.StatusCode
				}
			}()
			poll.Eventually(t, "the profile begins", func() bool { return len(f.API.ProfileSlot()) == 1 })
			switch cause {
			case "disconnect":
				disconnect()
			case "revocation":
				f.RequireTokens()
			case "shutdown":
				f.API.Gateway().Drain()
			}
			poll.Eventually(t, "the profile ends", func() bool { return len(f.API.ProfileSlot()) == 0 })
			if got := <-answered; got != status || time.Since(began) >= time.Minute {
				t.Errorf("status %d after %v, want %d", got, time.Since(began), status)
			}
			if err := pprof.StartCPUProfile(io.Discard); err != nil {
				t.Fatal(err)
			}
			pprof.StopCPUProfile()
		})
	}
}

func TestProfileBesideTheProgramsOwn(t *testing.T) {
	f := apitest.Start(t)
	if pprof.StartCPUProfile(io.Discard) == nil { // otherwise -cpuprofile has started it
		defer pprof.StopCPUProfile()
	}
	for range 2 { // the first refusal must not stop the program's profile
		wantProfile(t, f.Call("GET", profilesPath+"profile", nil), 429, "Another part of this program")
	}
	f.Call("HEAD", profilesPath+"profile", nil).Want(t, 200, "")
}

// unreadResponse blocks each write until its deadline, like a client that never reads.
type unreadResponse struct {
	http.ResponseWriter
	deadline time.Time
}

func (u *unreadResponse) SetWriteDeadline(at time.Time) error {
	u.deadline = at
	return nil
}

func (u *unreadResponse) Write([]byte) (int, error) {
	time.Sleep(time.Until(u.deadline))
	return 0, context.DeadlineExceeded
}

func TestProfileUnreadAmongManyCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := webtest.NewAPI(webtest.New())
		go a.ServeHTTP(&unreadResponse{ResponseWriter: httptest.NewRecorder()},
			httptest.NewRequest("GET", "http://localhost"+profilesPath+"heap", nil))
		synctest.Wait()
		var callers sync.WaitGroup
		for range 1000 {
			callers.Go(func() {
				wantProfile(t, getProfile(t.Context(), a, "goroutine"), 429, "already taking a profile")
			})
		}
		callers.Wait()
		time.Sleep(30 * time.Second)
		wantProfile(t, getProfile(t.Context(), a, "heap"), 200, "inuse_space")
	})
}

func TestProfileOfManyGoroutines(t *testing.T) {
	var idle sync.WaitGroup
	t.Cleanup(idle.Wait)
	for range 2000 {
		idle.Go(func() { <-t.Context().Done() })
	}
	a := webtest.NewAPI(webtest.New())
	wantProfile(t, getProfile(t.Context(), a, "goroutine?debug=2"), 429, "Use debug=1")
	wantProfile(t, getProfile(t.Context(), a, "goroutine?debug=1"), 200, "goroutine profile: total")
}

func TestProfileYieldsToOwnRoute(t *testing.T) {
	for _, pattern := range []string{"pprof/heap", "pprof/{name}", "{rest...}"} {
		g := gateway.New(webtest.New(), gateway.Config{Application: *apitest.Application})
		a := web.New(g, web.Config{Profiles: true, Routes: func(a *web.API) {
			a.Handle("GET /debug/"+pattern, &operation.Description{}, func(x *web.Exchange) {
				x.Send(200, web.TextType, []byte("own"))
			})
		}})
		getProfile(t.Context(), a, "heap").Want(t, 200, "own")
	}
}
