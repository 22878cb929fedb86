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
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// A program of release 0.12 passes with this tree's package and node. It uses every public name,
// argument and environment variable of the package, and pins the JSON of a job.
func TestReleasedPython12(t *testing.T) {
	slow.Nightly(t)
	runReleasedPython(t, proc.Release12)
}

// The program of release 0.13 covers enqueue_many, groups, retry_for and kill_after.
func TestReleasedPython13(t *testing.T) { runReleasedPython(t, proc.Release13) }

func runReleasedPython(t *testing.T, release string) {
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
	w := pythonPackage.start(t, env, filepath.Join("testdata", release, "python/program.py"))
	awaitReleasedProgram(t, w)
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

// A Django project of release 0.13 passes with this tree's package and node. It pins the JSON of a
// task, the settings, and the options of drystone_work. During a deploy, either its backend or its
// worker still has the package of a release.
func TestReleasedDjango13(t *testing.T) {
	t.Parallel()
	needDjango(t)
	openPythonModules(t)
	current, err := filepath.Abs(packageDir)
	must(t, err)
	t.Run("current", func(t *testing.T) { runReleasedDjango(t, current, current) })
	for name, release := range map[string]string{"0.13": proc.Release13, "0.14": proc.Release14} {
		released := func(t *testing.T) string {
			slow.Nightly(t)
			return filepath.Join(proc.ReleasedAt(t, release).Source, "clients/python/src")
		}
		t.Run("backend of "+name, func(t *testing.T) { runReleasedDjango(t, released(t), current) })
		t.Run("worker of "+name, func(t *testing.T) { runReleasedDjango(t, current, released(t)) })
	}
}

// runReleasedDjango takes the directories of the packages that enqueue and run the tasks.
func runReleasedDjango(t *testing.T, backendPath, workerPath string) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join("testdata", proc.Release13, "django"))))
	command := newUserCommand(dir, os.Getenv("TEST_DJANGO_PYTHON"), "-B", "program.py")
	command.Env = append(command.Env, "PYTHONPATH="+backendPath, "WORKER_PATH="+workerPath,
		"DRYSTONE_ENDPOINTS="+startQueue(t).node.HTTP)
	awaitReleasedProgram(t, startProcess(t, command))
}

// awaitReleasedProgram waits for a program to succeed. The Python program of 0.12 takes about a
// minute, even on an idle machine.
func awaitReleasedProgram(t *testing.T, w *worker) {
	t.Helper()
	poll.Eventually(t, "the program ends", func() bool { return e2e.IsClosed(w.exited) },
		poll.Within(time.Minute+proc.Timeout))
	w.wantExit(0)
}

const gemDir = "../../clients/sidekiq"

// An application of release 0.12 works with this tree's gem and node.
func TestReleasedSidekiq12(t *testing.T) {
	slow.Nightly(t) // the application of release 0.13 includes this one
	t.Parallel()
	script := "./" + filepath.Join("testdata", proc.Release12, "sidekiq/app.rb")
	runReleasedSidekiq(t, script, func() *exec.Cmd {
		command := exec.Command(sidekiqProgram)
		command.Env = append(os.Environ(), "LC_ALL=C.UTF-8", "RUBYLIB="+gemDir)
		return command
	})
}

// The application of release 0.13 leaves it to Bundler to find the gem from the root of a checkout.
func TestReleasedSidekiq13(t *testing.T) {
	t.Parallel()
	slow.Needs(t, systemBundler, "/usr/bin/sidekiq")
	tree, err := filepath.Abs("../..")
	must(t, err)
	source := filepath.Join(tree, "test/languages/testdata", proc.Release13, "sidekiq")
	dir := t.TempDir() // Bundler writes Gemfile.lock beside the Gemfile
	must(t, os.CopyFS(dir, os.DirFS(source)))
	bundle := func(args ...string) *exec.Cmd {
		command := newBundleCommand(dir, args...)
		command.Env = append(command.Env, "TREE="+tree)
		return command
	}
	runToSuccess(t, bundle("install", "--local"))
	runReleasedSidekiq(t, filepath.Join(source, "app.rb"), func() *exec.Cmd {
		return bundle("exec", "sidekiq")
	})
}

// runReleasedSidekiq runs an application twice. Its first run kills itself during a job, and its
// second run finds that job among the dead letters.
func runReleasedSidekiq(t *testing.T, script string, newSidekiq func() *exec.Cmd) {
	a := startSidekiqApp(t, proc.Options{Nodes: 1}, true)
	redis := url.URL{
		Scheme: "rediss", Host: a.cluster.Node(1).RESP,
		User: url.UserPassword("", a.redis["password"].(string)),
	}
	start := func(run string) *worker {
		command := newSidekiq()
		command.Args = append(command.Args, "-r", script, "-c", "1")
		command.Env = append(command.Env, "RUN="+run, "REDIS_URL="+redis.String(),
			"DRYSTONE="+proc.Binary(t), "DRYSTONE_CLIENT_CERT=")
		command.Env = append(command.Env, a.env...)
		return startProcess(t, command, script, gemDir+"/drystone/sidekiq.rb", gemDir+"/lease_fetch.rb")
	}
	start("first").wantExit(-1)
	second := start("second")
	second.wantExit(0)
	second.awaitLog("\nok\n")
}
