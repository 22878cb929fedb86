package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// clientVariable makes the test binary a program that uses the Go client.
const clientVariable = "TEST_GO_CLIENT"

func TestMain(m *testing.M) {
	if os.Getenv(clientVariable) != "" {
		if err := printKey(os.Args[1]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	status := proc.Main(m)
	os.RemoveAll(shared.dir)
	os.Exit(status)
}

// printKey prints the value of a key. It takes the same variables as the command line.
func printKey(key string) error {
	ca, err := os.ReadFile(os.Getenv("DRYSTONE_CA"))
	if err != nil {
		return err
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	c, err := client.New(client.Options{
		Endpoints: strings.Split(os.Getenv("DRYSTONE_ENDPOINTS"), ","),
		Token:     os.Getenv("DRYSTONE_TOKEN"), TLS: config, Timeout: proc.Timeout,
	})
	if err != nil {
		return err
	}
	defer c.Close()
	v, err := c.Get(context.Background(), key, client.ReadOptions{})
	fmt.Printf("%s\n", v.Value)
	return err
}

// initCerts runs `cert init certs` on the operator's machine, and sets the variables with which its
// commands reach the endpoints. It returns the token.
func (m *machine) initCerts(binary, endpoints string) (token string) {
	token = m.run(binary, "cert", "init", "certs")
	m.env = append(m.env, "DRYSTONE_TOKEN="+token, "DRYSTONE_CA="+m.path("certs/ca.pem"),
		"DRYSTONE_ENDPOINTS="+endpoints)
	return token
}

// copyCerts copies the certificate directory of m, for root and one group.
func (m *machine) copyCerts(to string, gid uint32, mode os.FileMode) {
	m.t.Helper()
	for _, name := range []string{"ca.pem", "ca.key", "tokens"} {
		writeFile(m.t, filepath.Join(to, name), readFile(m.t, m.path("certs"), name), mode)
		must(m.t, os.Chown(filepath.Join(to, name), 0, int(gid)))
	}
}

// serve starts a node on m, with the certificates of the operator and the documented command line.
func (m *machine) serve(operator *machine, flags ...string) *daemon {
	operator.copyCerts(m.path("certs"), 0, 0o600)
	line := "serve --certs certs --id auto --cluster a:12379,b:12379,c:12379 --http 0.0.0.0:12380"
	c := m.command(append([]string{proc.Binary(m.t)}, strings.Fields(line)...)...)
	c.Args = append(c.Args, flags...)
	return m.start(c)
}

// TestThreeMachines secures a cluster with `cert init` and one command line for all machines.
func TestThreeMachines(t *testing.T) {
	slow.Needs(t, "curl")
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) {
			t.Parallel()
			n, binary := newNetwork(t), proc.Binary(t)
			nodes, operator := n.addNodes(), n.add("operator")
			operator.introduce(nodes...)
			token := operator.initCerts(binary, "a:12380,b:12380,c:12380")

			// The name of c resolves only after its node has started.
			var late *daemon
			for _, m := range nodes {
				m.introduce(nodes[:2]...)
				late = m.serve(operator, "--engine", engine)
			}
			eventually(t, "node 3 waits for its name", func() error {
				if log := late.output(); !strings.Contains(log, "waiting until the name resolves") {
					return fmt.Errorf("its log is %q", log)
				}
				return nil
			})
			for _, m := range nodes {
				m.introduce(nodes[2])
			}
			operator.waitHealthy(binary)

			curl := []string{"curl", "--silent", "--show-error", "--cacert", "certs/ca.pem"}
			operator.run(append(curl, "--fail", "--oauth2-bearer", token, "-X", "PUT", "-d", "red",
				"https://b:12380/v1/kv/color")...)
			expect(t, "the command line", operator.run(binary, "kv", "get", "color"), "red")
			self, err := os.Executable()
			must(t, err)
			expect(t, "the Go client", operator.run("env", clientVariable+"=1", self, "color"), "red")
			for _, m := range nodes {
				expect(t, "the status without a token", operator.run(append(curl, "--output", "reply",
					"--write-out", "%{http_code}", "https://"+m.name+":12380/v1/kv/color")...), "401")
			}
		})
	}
}
