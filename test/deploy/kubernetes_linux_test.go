package deploy

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const namespace = "store"

// apiServer is a Kubernetes API server without a cluster. Its namespace enforces the Pod Security
// level "restricted".
type apiServer struct{ caller }

func startAPIServer(t *testing.T) apiServer {
	t.Helper()
	slow.Needs(t, "etcd", "kube-apiserver")
	dir, ports, thread := t.TempDir(), proc.FreePorts(t, 3), process.NewStarter()
	start := func(line string) {
		words := strings.Fields(line)
		c := exec.Command(words[0], words[1:]...)
		c.Dir, c.Env = dir, []string{"ETCD_UNSUPPORTED_ARCH=" + runtime.GOARCH}
		startDaemon(t, thread, c)
	}
	etcd, peer := "http://"+proc.Loopback(ports[0]), "http://"+proc.Loopback(ports[1])
	start(fmt.Sprintf(`etcd --data-dir=etcd --listen-client-urls=%s --advertise-client-urls=%[1]s
		--listen-peer-urls=%s --initial-advertise-peer-urls=%[2]s --initial-cluster=default=%[2]s`,
		etcd, peer))

	certificate, key := publicCertificate(t)
	token := rand.Text()
	writeFile(t, filepath.Join(dir, "key.pem"), certificate+key, 0o600)
	writeFile(t, filepath.Join(dir, "tokens"), token+",admin,1,system:masters\n", 0o600)
	// No controller runs that would create the default service account.
	start(fmt.Sprintf(`kube-apiserver --etcd-servers=%s --bind-address=127.0.0.1 --secure-port=%d
		--advertise-address=127.0.0.1 --endpoint-reconciler-type=none --token-auth-file=tokens
		--tls-cert-file=key.pem --tls-private-key-file=key.pem --service-account-issuer=test
		--service-account-key-file=key.pem --service-account-signing-key-file=key.pem
		--service-cluster-ip-range=192.0.2.0/24 --disable-admission-plugins=ServiceAccount`,
		etcd, ports[2]))

	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM([]byte(certificate))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: config}, Timeout: proc.Timeout}
	s := apiServer{caller{client, "https://" + proc.Loopback(ports[2]), token}}
	s.waitOK(t, "/readyz")
	s.send(t, "POST", "/api/v1/namespaces", `{"metadata":{"name":"`+namespace+`","labels":{
		"pod-security.kubernetes.io/enforce":"restricted",
		"pod-security.kubernetes.io/warn":"restricted"}}}`, "Content-Type", "application/json")
	return s
}

// dryRun validates a YAML document strictly. A warning is an error.
func (s apiServer) dryRun(t *testing.T, document string) error {
	field := func(name string) string {
		return regexp.MustCompile(`(?m)^` + name + `: (.*)`).FindStringSubmatch(document)[1]
	}
	group := "/apis/" + field("apiVersion")
	if group == "/apis/v1" {
		group = "/api/v1"
	}
	path := fmt.Sprintf("%s/namespaces/%s/%ss?dryRun=All&fieldValidation=Strict", group, namespace,
		strings.ToLower(field("kind")))
	response, err := s.open(t.Context(), "POST", path, document, "Content-Type", "application/yaml")
	must(t, err)
	defer response.Body.Close()
	object, err := io.ReadAll(response.Body)
	must(t, err)
	if warnings := response.Header["Warning"]; response.StatusCode != 201 || warnings != nil {
		return fmt.Errorf("%s: %s %s %.1000s", field("kind"), response.Status, warnings, object)
	}
	return nil
}

// TestKubernetes checks that the API server accepts the manifests, and the chart with all its
// options. Package test/kubernetes runs them.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	s := startAPIServer(t)
	for _, manifest := range []string{
		readFile(t, root, "deploy/kubernetes.yaml"),
		readFile(t, root, "deploy/kubernetes-worker.yaml"),
		render(t, "jobs", "--values", "testdata/all-values.yaml"),
	} {
		for document := range strings.SplitSeq(manifest, "\n---\n") {
			must(t, s.dryRun(t, document))

			// The server must really check field names and the security level.
			for right, wrong := range map[string]string{
				"\nspec:\n": "\nspec:\n  unknown: 1\n", "runAsNonRoot: true": "runAsNonRoot: false",
			} {
				broken := strings.Replace(document, right, wrong, 1)
				if broken != document && s.dryRun(t, broken) == nil {
					t.Errorf("the server accepts %q in\n%s", wrong, broken)
				}
			}
		}
	}
}
