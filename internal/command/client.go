package command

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
	"github.com/drystone-store/drystone/internal/httpclient"
)

// clientOptions returns the options for every client that the command line creates.
func clientOptions(endpoints []string, token string, timeout time.Duration) client.Options {
	return client.Options{
		Endpoints: endpoints, Token: token, Timeout: timeout, HTTP: httpclient.Default,
	}
}

// proxyWords names the first of these nodes that is asked through a proxy, and says how to avoid
// the proxy for all of them. It returns "" if there is none. A proxy variable that is set for a
// whole machine is seldom meant for a cluster.
func proxyWords(nodes []string) (words, next string) {
	variable := "HTTP_PROXY"
	if os.Getenv(variable) == "" {
		variable = "http_proxy"
	}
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
		switch {
		case words != "":
		case err != nil:
			words = fmt.Sprintf("the variable %s has to name a proxy, and does not", variable)
		default:
			words = fmt.Sprintf("%s is asked through the proxy %s, which the variable %s names", node,
				bareProxy(proxy), variable)
		}
	}
	if words == "" {
		return "", ""
	}
	return words, fmt.Sprintf("With no_proxy=%s in the environment it goes there without a proxy.",
		strings.Join(hosts, ","))
}

// bareProxy is a proxy without the name and password that are in its address.
func bareProxy(u *url.URL) string {
	return (&url.URL{Scheme: cmp.Or(u.Scheme, "http"), Host: u.Host}).String()
}

// blameProxy adds the proxy to the error of a call that no node has answered.
func (g *Globals) blameProxy(e *client.Error, f *Failure) {
	if e.Status != 0 && e.Code != client.CodeNotDrystone && f.Status != ExitUnknown {
		return
	}
	asked := g.Servers()
	if e.Endpoint != "" {
		asked = []string{e.Endpoint}
	}
	words, _ := proxyWords(asked)
	if words == "" {
		return
	}
	_, next := proxyWords(slices.Concat(asked, g.Servers()))
	f.Text = strings.TrimSuffix(f.Text, ".") + "; " + words
	e.Detail = strings.TrimSuffix(e.Detail, ".") + "; " + words + "."
	f.Next = strings.TrimPrefix(f.Next+"\n"+next, "\n")
}
