package cli

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// ClientOptions returns the options for every client that the command line creates.
func ClientOptions(
	endpoints []string, c httpclient.Credentials, timeout time.Duration,
) client.Options {
	return client.Options{
		Endpoints: endpoints, Token: c.Token, TLS: c.TLS, RootCAs: c.RootCAs, Timeout: timeout,
		HTTP: httpclient.Default,
	}
}

// newClient returns a client for Servers. It keeps large replies until FreeReplies is called.
func (g *Globals) newClient(timeout time.Duration) (*client.Client, error) {
	credentials, err := g.Credentials()
	if err != nil {
		return nil, err
	}
	options := ClientOptions(g.Servers(), credentials, timeout)
	options.KeepReplies = true
	cl, err := client.New(options)
	if err != nil {
		return nil, Usagef("invalid --endpoints: %v", err)
	}
	return cl, nil
}

// DescribeProxy reports the proxy for the first of the nodes that is reached through one, and how
// to bypass it for all of them. It returns "" if no proxy applies. A machine-wide proxy variable
// is rarely meant for a cluster.
func DescribeProxy(nodes []string) (hint, next string) {
	var hosts []string
	for _, node := range nodes {
		r, err := http.NewRequest(http.MethodGet, node, nil)
		if err != nil {
			continue
		}
		proxy, err := http.ProxyFromEnvironment(r)
		if err == nil && proxy == nil {
			continue
		}
		if host := r.URL.Hostname(); !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
		variable := strings.ToUpper(r.URL.Scheme) + "_PROXY"
		if os.Getenv(variable) == "" {
			variable = strings.ToLower(variable)
		}
		switch {
		case hint != "":
		case err != nil:
			hint = fmt.Sprintf("the variable %s is not a valid proxy URL", variable)
		default:
			hint = fmt.Sprintf("requests to %s use the proxy %s, set by the variable %s", node,
				bareProxy(proxy), variable)
		}
	}
	if hint == "" {
		return "", ""
	}
	return hint, fmt.Sprintf("Set no_proxy=%s in the environment to bypass the proxy.",
		strings.Join(hosts, ","))
}

// bareProxy returns a proxy's URL without the user name and password.
func bareProxy(u *url.URL) string {
	return (&url.URL{Scheme: cmp.Or(u.Scheme, "http"), Host: u.Host}).String()
}

// addProxyHint adds the proxy, if there is one, to the error of a call that reached no node.
func (g *Globals) addProxyHint(e *client.Error, f *Failure) {
	if e.Status != 0 && e.Code != client.CodeNotDrystone && f.Status != ExitUnknown {
		return
	}
	endpoints := g.Servers()
	if e.Endpoint != "" {
		endpoints = []string{e.Endpoint}
	}
	hint, _ := DescribeProxy(endpoints)
	if hint == "" {
		return
	}
	_, next := DescribeProxy(slices.Concat(endpoints, g.Servers()))
	f.Text = strings.TrimSuffix(f.Text, ".") + "; " + hint
	e.Detail = strings.TrimSuffix(e.Detail, ".") + "; " + hint + "."
	f.Next = strings.TrimPrefix(f.Next+"\n"+next, "\n")
}
