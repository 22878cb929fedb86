package servecmd

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/gateway/auth/certs"
	"github.com/drystone-store/drystone/internal/node/httpclient"
)

// ArgsParser parses a command line, and returns its flags if the command runs a node. It returns
// nil for any other command.
type ArgsParser func(args []string) *pflag.FlagSet

// AddHealthCheck adds --node to the status command. The check finds the local node by reading the
// settings of serve.
func AddHealthCheck(g *cli.Globals, status *cobra.Command, parse ArgsParser) {
	status.Long += `

With --node, the command asks one node's /readyz, sends no token, and exits with
0 only if that node is ready. Without --endpoints it asks the local node, and
then needs no --ca. This is the health check of the container image.`
	oneNode := status.Flags().Bool("node", false, "judge only one node: exit with status 1 unless "+
		"it is ready")
	showCluster := status.RunE
	status.RunE = func(c *cobra.Command, args []string) error {
		if !*oneNode {
			return showCluster(c, args)
		}
		return showReadiness(g, c, parse)
	}
}

// readiness is the result of `status --node`.
type readiness struct {
	Endpoint string `json:"endpoint"`
	Ready    bool   `json:"ready"`
	Code     string `json:"code,omitempty"` // the error code, if the node has sent one
	Reason   string `json:"reason,omitempty"`
}

func showReadiness(g *cli.Globals, c *cobra.Command, parse ArgsParser) error {
	ctx, cancel := context.WithTimeout(c.Context(), g.Timeout)
	defer cancel()
	g.Token = "" // /readyz is public, so the rules for sending a token do not apply
	r, err := probeNode(ctx, g, parse, c.Flags().Changed("endpoints"))
	if err != nil {
		return err
	}
	if g.JSON {
		if err := cli.PrintJSON(c.OutOrStdout(), r); err != nil {
			return err
		}
	} else if r.Ready {
		fmt.Fprintf(c.OutOrStdout(), "%s is ready\n", r.Endpoint)
	}
	if r.Ready {
		return nil
	}
	return cli.Errorf("%s is not ready: %s", r.Endpoint, r.Reason).
		WithNext("%s", adviseUnready(g, r))
}

func adviseUnready(g *cli.Globals, r readiness) string {
	if advice := g.AdviseTLS(&client.Error{Code: r.Code, Detail: r.Reason}); advice != "" {
		return advice
	}
	return "See the node's log, or run `drystone status` for the whole cluster."
}

// probeNode chooses the node to check, and requests its readiness. In a container without
// --endpoints, it checks the node that runs in that container. It then ignores endpoints set in the
// environment, which are meant for other commands.
func probeNode(
	ctx context.Context, g *cli.Globals, parse ArgsParser, hasEndpointsFlag bool,
) (readiness, error) {
	if g.App.InContainer() && !hasEndpointsFlag {
		for _, instance := range process.Instances() {
			if flags := parse(instance.Args); flags != nil {
				// Skip the verification of the node's certificate. The probe dials the listen
				// address, which a certificate from the operator's own CA may not include.
				g.TLS.CA = ""
				return probeLocalNode(ctx, g, flags)
			}
		}
	}
	if len(g.Endpoints) == 0 {
		return probeLocalNode(ctx, g, parse([]string{"serve"}))
	}
	if len(g.Endpoints) > 1 {
		return readiness{}, cli.Usagef("--node judges one node, but %d endpoints are set",
			len(g.Endpoints)).
			WithNext("Choose one, as in --endpoints %s", g.Endpoints[0])
	}
	credentials, err := g.Credentials()
	if err != nil {
		return readiness{}, err
	}
	return askReadiness(ctx, g.Endpoints[0], credentials), nil
}

// probeLocalNode requests the readiness of the node on this machine. It derives the node's address
// and TLS files as serve would, from flags, the environment and the configuration file.
func probeLocalNode(ctx context.Context, g *cli.Globals, flags *pflag.FlagSet) (readiness, error) {
	from, _, err := fillFlags(g.App, flags, os.Environ())
	if err != nil {
		return readiness{}, err
	}
	setting := func(name string) string { return flags.Lookup(name).Value.String() }
	endpoint := g.App.DevEndpoints()[0]
	if from.rank("http") > from.rank("port") {
		endpoint = setting("http")
	} else if from.rank("port") > 0 {
		endpoint = "127.0.0.1:" + setting("port")
	}
	address, err := dialAddress(endpoint)
	if err != nil {
		return readiness{}, cli.Usagef("invalid --http %v", err)
	}
	files := certs.Files{
		Dir: setting("certs"), ClientCA: setting("client-ca"), PeerCA: setting("peer-ca"),
		HTTP: certs.Pair{Cert: setting("tls-cert"), Key: setting("tls-key")},
		Peer: certs.Pair{Cert: setting("peer-cert"), Key: setting("peer-key")},
	}
	direct := httpclient.Credentials{NoProxy: true}
	if !files.SecuresHTTP() && !g.TLS.Enabled() {
		if r := askReadiness(ctx, "http://"+address, direct); r.Code != "tls_required" {
			return r, nil
		}
	}
	if direct.TLS, err = localProbeTLS(g, files); err != nil {
		return readiness{}, err
	}
	return askReadiness(ctx, "https://"+address, direct), nil
}

// dialAddress returns the host:port to dial to reach a listen address of this machine. It replaces
// a wildcard host, such as 0.0.0.0, with 127.0.0.1.
func dialAddress(listen string) (string, error) {
	url, err := nodeconfig.NodeURL(listen)
	if err != nil {
		return "", err
	}
	_, address, _ := strings.Cut(url, "://")
	if host, port, _ := net.SplitHostPort(address); net.ParseIP(host).IsUnspecified() {
		address = net.JoinHostPort("127.0.0.1", port)
	}
	return address, nil
}

// localProbeTLS returns the TLS configuration for a probe of the local node. Without --ca it does
// not verify the node's certificate, just as a Kubernetes probe does not. That is safe because the
// request has no secret, and stays on this machine. If the node requires a client certificate, the
// probe presents the node's own peer certificate.
func localProbeTLS(g *cli.Globals, files certs.Files) (*tls.Config, error) {
	if files.ClientCA != "" && g.TLS.Cert == "" {
		node := nodeTLS{files: files}
		if _, credentials := node.nodeCredentials(0); credentials.TLS != nil {
			return credentials.TLS, nil
		}
	}
	config, err := certs.ClientConfig(g.TLS.CA, g.TLS.Cert)
	if err != nil {
		return nil, cli.Errorf("%v", err).WithNext("Check --ca and --client-cert.")
	}
	config.InsecureSkipVerify = g.TLS.CA == ""
	return config, nil
}

// askReadiness requests /readyz once from the node at a base URL.
func askReadiness(ctx context.Context, url string, c httpclient.Credentials) readiness {
	reply, err := httpclient.Do(ctx, http.MethodGet, url+"/readyz", c, nil)
	if err != nil {
		return readiness{Endpoint: url, Reason: httpclient.FormatError(err)}
	}
	defer reply.Body.Close()
	// Ignore a read error. It leaves a truncated body, which the code below reports as a response that
	// is not from a node.
	body, _ := io.ReadAll(io.LimitReader(reply.Body, 64<<10))
	if reply.StatusCode == http.StatusOK && string(body) == "ok\n" {
		return readiness{Endpoint: url, Ready: true}
	}
	var problem struct{ Code, Detail string }
	if json.Unmarshal(body, &problem) != nil || problem.Code == "" {
		return readiness{Endpoint: url, Reason: "the response (" + reply.Status + ") is not from a node"}
	}
	reason := strings.TrimSuffix(problem.Detail, ".") + " (" + problem.Code + ")"
	return readiness{Endpoint: url, Code: problem.Code, Reason: strings.TrimSpace(reason)}
}
