package web

import (
	"bytes"
	"context"
	_ "embed"
	"io"
	"net/http"
	"runtime"
	"runtime/pprof"
	"time"

	"github.com/drystone-store/drystone/internal/base/ctxtime"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/gateway"
)

// This file does not use net/http/pprof. That package registers on http.DefaultServeMux, which
// would publish the profiles of every program that imports drystone.

const (
	defaultProfileSeconds = 30
	maxProfileSeconds     = 60

	// profileSlotTimeout is how long a request waits for the previous profile to end. The profiler
	// takes about 200 ms to stop, so a caller that cancels and retries would otherwise be refused.
	profileSlotTimeout = time.Second

	// maxDumpedGoroutines is the most goroutines for which the node serves a goroutine profile with
	// debug=2. That format stops the world while it prints every stack. With many connections, the
	// pause would outlast the election timeout.
	maxDumpedGoroutines = 2000
)

//go:embed profiles.json
var profilesDocument []byte

// addProfiles adds the route of the profiles. Call it after the application has added its routes,
// which take precedence.
func (a *API) addProfiles() {
	const pattern = "/debug/pprof/{profile}"
	if taken, _ := a.routes.find(pattern, nil); taken != nil {
		return
	}
	a.profileSlot = make(chan struct{}, 1)
	route := a.Handle("GET "+pattern, admin, serveProfile)
	// `go tool pprof` prints an error's body only if it is plain text and has this header.
	route.PlainErrors = true
	route.Headers = http.Header{"X-Go-Pprof": {"1"}}
	a.Describe(func() []byte { return profilesDocument })
}

// profileRequest is a valid request for a profile.
type profileRequest struct {
	name     string
	duration time.Duration // how long a CPU profile runs; 0 for other profiles
	debug    int           // see pprof.Profile.WriteTo
	gc       bool          // collect garbage first
}

// serveProfile takes a profile and sends it. It never waits for the node's loop, because a problem
// in that loop may be the reason for the request.
func serveProfile(x *Exchange) {
	r, ok := x.parseProfileRequest()
	if !ok {
		return
	}
	ctx, cancel := x.Call.UntilRevoked(x.r.Context())
	defer cancel()
	stop := context.AfterFunc(x.api.gateway.Draining(), cancel)
	defer stop()

	// profileSlot admits one profile at a time. Hold it until the profile has been sent, so that slow
	// readers cannot pile up buffers.
	select {
	case x.api.profileSlot <- struct{}{}:
		defer func() { <-x.api.profileSlot }()
	case <-time.After(profileSlotTimeout):
		x.Failf(api.CodeOverload, "This node is already taking a profile. Retry when it has ended.")
		return
	case <-ctx.Done():
		x.failCancelledProfile()
		return
	}
	var profile bytes.Buffer
	if x.r.Method != http.MethodHead && !x.Check(r.collect(ctx, &profile)) {
		return
	}
	if ctx.Err() != nil || x.api.gateway.IsDraining() {
		x.failCancelledProfile()
		return
	}
	x.SendDownload(r.download(), func(w io.Writer) error {
		_, err := profile.WriteTo(w)
		return err
	})
}

func (x *Exchange) parseProfileRequest() (profileRequest, bool) {
	r := profileRequest{name: x.params[0]}
	switch r.name {
	case "profile":
		p, _ := x.Parameters("seconds", "debug")
		seconds := p.Number("seconds", defaultProfileSeconds, 1, maxProfileSeconds)
		r.duration = time.Duration(seconds) * time.Second
		if p.Number("debug", 0, 0, 2) > 0 {
			p.Failf("A CPU profile has no text format. Omit the parameter debug.")
		}
		return r, p.OK()
	case "heap", "allocs", "goroutine":
		if x.r.URL.Query().Has("seconds") {
			return r, x.Failf(gateway.CodeBadParameter, "Only a CPU profile takes the parameter seconds. "+
				"Fetch this profile twice, and run `go tool pprof -base FIRST SECOND`.")
		}
		p, _ := x.Parameters("debug", "gc")
		r.debug = int(p.Number("debug", 0, 0, 2))
		r.gc = p.Bool("gc", false)
		return r, p.OK()
	}
	return r, x.Failf(gateway.CodeNotFound, "There is no profile %s. Use profile, heap, allocs or "+
		"goroutine.", words.Quote(r.name))
}

// collect takes the profile and writes it to the buffer. A CPU profile ends early if ctx is
// canceled.
func (r *profileRequest) collect(ctx context.Context, to *bytes.Buffer) *gateway.Error {
	if r.duration > 0 {
		if pprof.StartCPUProfile(to) != nil {
			return gateway.NewError(api.CodeOverload,
				"Another part of this program is taking a CPU profile. Retry when it has ended.")
		}
		defer pprof.StopCPUProfile()
		ctxtime.Sleep(ctx, r.duration)
		return nil
	}
	if n := runtime.NumGoroutine(); r.name == "goroutine" && r.debug == 2 && n > maxDumpedGoroutines {
		return gateway.Errorf(api.CodeOverload, "This node has %d goroutines. Above %d, debug=2 could "+
			"pause it long enough for an election. Use debug=1.", n, maxDumpedGoroutines)
	}
	if r.gc {
		runtime.GC()
	}
	_ = pprof.Lookup(r.name).WriteTo(to, r.debug) // writing to a buffer cannot fail
	return nil
}

func (r *profileRequest) download() Download {
	if r.debug > 0 {
		return Download{"a profile", r.name + ".txt", TextType[0]}
	}
	return Download{"a profile", r.name + ".pprof", BytesType[0]}
}

func (x *Exchange) failCancelledProfile() {
	switch {
	case x.Call.Revoked():
		x.Failf(gateway.CodeUnauthenticated, "The token was revoked during the profile.")
	case x.api.gateway.IsDraining():
		x.Failf(api.CodeDraining, "The node is shutting down, and has discarded the profile.")
	default: // the client has left, but can read this error if it closed only its sending side
		x.Failf(gateway.CodeBadRequest, "The client closed its connection during the profile.")
	}
}
