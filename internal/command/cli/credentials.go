package cli

import (
	"context"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/words"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// ClientTLS holds the global flags for TLS.
type ClientTLS struct {
	CA, Cert string
	flags    string // the TLS flags as given on the command line, for use in a suggested command
}

func (t *ClientTLS) register(fs *pflag.FlagSet) {
	fs.StringVar(&t.CA, "ca", "",
		"PEM file of the CAs to trust, such as certs/ca.pem; with this flag, endpoints "+
			"given as host:port use https")
	fs.StringVar(&t.Cert, "client-cert", "", "PEM file with a client certificate and its key, for "+
		"nodes with --client-ca")
}

// fill takes the settings that are not on the command line from the environment.
func (t *ClientTLS) fill(a *App, given func(flag string) bool) error {
	t.flags = ""
	for _, s := range []struct {
		flag  string
		value *string
	}{{"ca", &t.CA}, {"client-cert", &t.Cert}} {
		switch {
		case !given(s.flag):
			*s.value = os.Getenv(a.Env(s.flag))
		// An empty flag probably comes from an unset shell variable. Ignoring it could send the token
		// without TLS.
		case *s.value == "":
			return Usagef("--%s is empty: give a PEM file, or omit the flag", s.flag)
		default:
			t.flags += " --" + s.flag + " " + words.Shell(*s.value)
		}
	}
	return nil
}

// Enabled reports whether the user gave a CA or a client certificate.
func (t *ClientTLS) Enabled() bool { return t.CA != "" || t.Cert != "" }

// withScheme returns an endpoint with https:// before it, if TLS is enabled and it has no scheme.
func (t *ClientTLS) withScheme(endpoint string) string {
	if t.Enabled() && !strings.Contains(endpoint, "://") {
		return "https://" + endpoint
	}
	return endpoint
}

// Credentials returns the token and the TLS configuration for requests to Servers. The files are
// read only here, so that they need not exist for a command that calls no node.
func (g *Globals) Credentials() (httpclient.Credentials, error) {
	if !g.TLS.Enabled() {
		return httpclient.Credentials{Token: g.Token}, nil
	}
	for _, url := range g.Servers() {
		if g.Token != "" && !strings.HasPrefix(url, "https://") {
			return httpclient.Credentials{}, Usagef("the endpoint %s has no TLS, but the token is meant "+
				"for TLS because --ca or --client-cert is set", url).WithNext("Use https:// or host:port. "+
				"To send the token without TLS, omit these flags and unset %s.", g.App.Env("ca"))
		}
	}
	if g.tlsSetup.Config == nil { // load once: a file may be a pipe, which cannot be read twice
		var err error
		if g.tlsSetup, err = certs.LoadClient(g.TLS.CA, g.TLS.Cert); err != nil {
			return httpclient.Credentials{}, Errorf("%v", err).WithNext("Check --ca and --client-cert, "+
				"or %s and %s in the environment.", g.App.Env("ca"), g.App.Env("client-cert"))
		}
	}
	return httpclient.Credentials{
		Token: g.Token, TLS: g.tlsSetup.Config, RootCAs: g.tlsSetup.RootCAs,
	}, nil
}

// CheckTLS sends a status request to the first node, and returns an error with advice if the
// request fails because of the TLS settings. It ignores all other failures. A command that opens
// its own connections calls it first.
func (g *Globals) CheckTLS(ctx context.Context, c httpclient.Credentials) error {
	url := g.Servers()[0]
	_, err := httpclient.Status(ctx, url, c)
	if err == nil {
		return nil
	}
	cause := httpclient.FormatError(err)
	if advice := g.AdviseTLS(&client.Error{Detail: cause}); advice != "" {
		return Errorf("cannot use %s: %s", url, cause).WithNext("%s", advice)
	}
	return nil
}

// AdviseTLS returns the advice for an error whose detail shows a failure of TLS, or "".
func (g *Globals) AdviseTLS(e *client.Error) string {
	has := func(text string) bool { return e.Status == 0 && strings.Contains(e.Detail, text) }
	switch ca := "--ca FILE or " + g.App.Env("ca"); {
	case e.Code == "tls_required" && g.TLS.Enabled(), has("requires TLS") && g.TLS.Enabled():
		return "Use https:// or host:port in --endpoints."
	case e.Code == "tls_required", has("requires TLS"):
		return "Give the cluster's ca.pem in " + ca + ", and write the endpoints as host:port."
	case has("unknown authority") && g.TLS.CA != "":
		return "The node's CA is not in " + g.TLS.CA + ". Use the ca.pem that the nodes have now."
	case has("unknown authority"):
		return "Give the cluster's ca.pem in " + ca + "."
	case has("certificate is valid for"), has("IP SANs"), has("not valid for any names"):
		return "Use a name that the certificate has, or restart the node with --hostname NAME."
	case has("certificate has expired"):
		return "Check this machine's clock, and the node's certificate."
	case has("client certificate"):
		return "The endpoint may be a peer port: use the node's HTTP port, which is usually the peer " +
			"port + 1.\nIf the node runs with --client-ca, give a certificate of that CA, with its key, " +
			"in --client-cert FILE."
	case has("does not speak TLS") && g.TLS.Enabled():
		return "Start the node with --certs. Or, to call it without TLS, omit --ca and unset " +
			g.App.Env("ca") + "."
	case has("does not speak TLS"):
		return "Start the node with --certs, or use http:// in --endpoints."
	}
	return ""
}

// adviseToken returns the advice for a request that was refused with 401 or 403 because of its
// token, and "" for any other error.
func (g *Globals) adviseToken(e *client.Error) string {
	where := "--token or " + g.App.Env("token")
	switch {
	case e.Is(client.ErrForbidden) && strings.Contains(e.Next, "Options.Flags"):
		return "" // a mounted node without tokens gives its own advice, and no token would help
	case e.Is(client.ErrForbidden):
		return "Give a token that allows this command in " + where + "."
	case !e.Is(client.ErrUnauthenticated):
		return ""
	case g.Token == "":
		return "Give a token in " + where + "."
	}
	return "Check the token in " + where + ". Each node's tokens file needs its line."
}
