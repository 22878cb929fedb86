package cli

import (
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/devlayout"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// Globals holds the global flags, and the state of the running command.
type Globals struct {
	App *App

	JSON      bool // --json
	Timeout   time.Duration
	Token     string
	Endpoints []string // the URLs that the user gave, if any; see Servers
	TLS       ClientTLS

	out       *output
	tlsSetup  certs.Client // see Credentials
	key       string
	cmdline   commandLine
	keyed     bool   // the command is a write with an idempotency key
	stdin     bool   // a value was read from standard input
	applied   bool   // the write was applied, so a later failure loses only its reply
	noContact bool   // no node responded to the command
	queriedID string // the argument of `drystone request`; otherwise ""

	timeoutGiven bool // the user has set the timeout, by flag or in the environment

	completion *completion // nil except during shell completion
}

const defaultTimeout = 10 * time.Second

// SetDefaultTimeout sets the timeout of a command that needs longer than most, unless the user has
// set a timeout.
func (g *Globals) SetDefaultTimeout(timeout time.Duration) {
	if !g.timeoutGiven {
		g.Timeout = timeout
	}
}

// NewPace returns the httpclient.Pace that sets the timeouts of a command's status requests. Its
// Limit is --timeout, or zero if the user has not set a timeout.
func (g *Globals) NewPace() *httpclient.Pace {
	if !g.timeoutGiven && g.Timeout == defaultTimeout {
		return &httpclient.Pace{}
	}
	return &httpclient.Pace{Limit: g.Timeout}
}

// check fills in unset global flags from the environment, and validates them.
func (g *Globals) check(c *cobra.Command) error {
	given := func(name string) bool { return c.Root().PersistentFlags().Lookup(name).Changed }
	g.cmdline = commandLineOf(c, os.Args)
	if given("endpoints") && len(g.Endpoints) == 0 {
		return Usagef("--endpoints is empty: give host:port, or omit the flag")
	}
	if v := os.Getenv(g.App.Env("endpoints")); v != "" && !given("endpoints") {
		g.Endpoints = nodeconfig.SplitAddresses(v)
	}
	if v := os.Getenv(g.App.Env("token")); v != "" && !given("token") {
		g.Token = v
	}
	var err error
	if g.Token, err = cleanToken(g.Token); err != nil {
		return err
	}
	if v := os.Getenv(g.App.Env("timeout")); v != "" && !given("timeout") {
		d, ok := jsonvalue.ParseDuration(v)
		if !ok {
			return Usagef("invalid %s=%q in the environment: must be a duration, such as 10s",
				g.App.Env("timeout"), v)
		}
		g.Timeout = d
	}
	g.timeoutGiven = given("timeout") || os.Getenv(g.App.Env("timeout")) != ""
	if g.Timeout < time.Millisecond || g.Timeout > time.Minute {
		return Usagef("invalid --timeout %v: must be between 1ms and 1m", g.Timeout)
	}
	if _, ok := client.ParseKey(g.key); given("key") && !ok {
		return Usagef("invalid --key %q: must be 1 to 128 printable ASCII characters without spaces, "+
			"optionally in double quotes", g.key)
	}
	if err := g.TLS.fill(g.App, given); err != nil {
		return err
	}
	for i, e := range g.Endpoints {
		if g.Endpoints[i], err = nodeconfig.NodeURL(g.TLS.withScheme(e)); err != nil {
			return Usagef("invalid --endpoints %v", err)
		}
	}
	return nil
}

// HasKey reports whether the command has an idempotency key.
func (g *Globals) HasKey() bool { return g.key != "" }

// Servers returns the URLs of the nodes to contact: the user's endpoints, else the dev cluster of
// the current directory, else the default ports of a dev cluster.
func (g *Globals) Servers() []string {
	if len(g.Endpoints) > 0 {
		return g.Endpoints
	}
	urls := g.App.DevEndpoints()
	if g.TLS.Enabled() {
		for i, url := range urls {
			urls[i] = g.TLS.withScheme(strings.TrimPrefix(url, "http://"))
		}
	}
	return urls
}

// noDevClusterNotice returns a notice if the user gave no endpoints and no dev cluster is running
// in the current directory, and otherwise "". The command still tries the default ports, where
// another directory's cluster may be listening.
func (g *Globals) noDevClusterNotice() string {
	if len(g.Endpoints) > 0 || g.TLS.Enabled() { // a dev cluster has no TLS
		return ""
	}
	switch r, err := devlayout.Read(g.App.DevDir()); {
	case err != nil || r != nil && r.PID != 0:
		return ""
	case r != nil:
		return "the dev cluster in this directory is down"
	}
	return "no dev cluster is running in this directory"
}

// addDevClusterHint adds noDevClusterNotice to the failure if no node was reachable, or if another
// application responded.
func (g *Globals) addDevClusterHint(e *client.Error, f *Failure) {
	words := g.noDevClusterNotice()
	if words == "" || e.Code != client.CodeUnreachable && e.Code != "not_found" {
		return
	}
	f.Text = words + "; " + f.Text
	e.Detail = strings.ToUpper(words[:1]) + words[1:] + ". " + e.Detail
	f.Next = "Start a local cluster with `drystone dev`, or connect to another with --endpoints."
}
