package languages

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

// A program of release 0.12 passes with this tree's package and node. It uses every public name,
// argument and environment variable of the package, and pins the JSON of a job.
func TestReleasedPython12(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	clients := proc.NewCerts(t)
	certs.TLS.GetClientCertificate = e2e.PeerTLSConfig(t, clients.Dir).GetClientCertificate
	flags := []string{"--client-ca", filepath.Join(clients.Dir, "ca.pem")}
	n := proc.StartSecure(t, proc.Options{Nodes: 1, Flags: flags}, certs).Node(1)
	n.WaitStatus("the cluster version", func(s api.Status) bool {
		return s.ClusterVersion == api.ClusterVersion
	})
	env := []string{
		"DRYSTONE_ENDPOINTS=" + n.HTTP,
		"DRYSTONE_TOKEN=" + certs.Token,
		"DRYSTONE_CA=" + filepath.Join(certs.Dir, "ca.pem"),
		"DRYSTONE_CLIENT_CERT=" + writeClientCertificate(t, certs.TLS),
	}
	w := pythonPackage.start(t, env, filepath.Join("testdata", proc.Release12, "python/program.py"))
	// The program waits for about a minute, even on an idle machine.
	poll.Eventually(t, "the program ends", func() bool { return e2e.IsClosed(w.exited) },
		poll.Within(time.Minute+proc.Timeout))
	w.wantExit(0)
}

// writeClientCertificate writes the client certificate of config and its key to one file, and
// returns the file's path.
func writeClientCertificate(t *testing.T, config *tls.Config) string {
	certificate, err := config.GetClientCertificate(&tls.CertificateRequestInfo{})
	must(t, err)
	key, err := x509.MarshalPKCS8PrivateKey(certificate.PrivateKey)
	must(t, err)
	content := slices.Concat(
		pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificate.Certificate[0]}),
		pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}))
	path := filepath.Join(t.TempDir(), "client.pem")
	must(t, os.WriteFile(path, content, 0o600))
	return path
}

// An application of release 0.12 works with this tree's gem and node. Its first run kills itself
// during a job, and its second run finds that job among the dead letters.
func TestReleasedSidekiq12(t *testing.T) {
	t.Parallel()
	const gemDir = "../../clients/sidekiq"
	script := "./" + filepath.Join("testdata", proc.Release12, "sidekiq/app.rb")
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	redis := url.URL{
		Scheme: "rediss", Host: a.cluster.Node(1).RESP,
		User: url.UserPassword("", a.redis["password"].(string)),
	}
	start := func(run string) *worker {
		command := exec.Command(sidekiqProgram, "-r", script, "-c", "1")
		command.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "RUBYLIB="+gemDir, "RUN="+run,
			"REDIS_URL="+redis.String(), "DRYSTONE="+proc.Binary(t), "DRYSTONE_CLIENT_CERT=")
		command.Env = append(command.Env, a.env...)
		return startProcess(t, command, script, gemDir+"/drystone/sidekiq.rb", gemDir+"/lease_fetch.rb")
	}
	start("first").wantExit(-1)
	second := start("second")
	second.wantExit(0)
	second.awaitLog("\nok\n")
}
