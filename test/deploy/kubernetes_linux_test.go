package deploy

import (
	"cmp"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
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

// dryRun validates a YAML document strictly, and returns the object as JSON, with its defaults.
// A warning is an error.
func (s apiServer) dryRun(t *testing.T, document string) (object []byte, err error) {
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
	object, err = io.ReadAll(response.Body)
	must(t, err)
	if warnings := response.Header["Warning"]; response.StatusCode != 201 || warnings != nil {
		return nil, fmt.Errorf("%s: %s %s %.1000s", field("kind"), response.Status, warnings, object)
	}
	return object, nil
}

// object has the fields of all kinds that the test needs.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		podSpec
		Replicas                 int
		ServiceName              string
		UpdateStrategy           struct{ Type string }
		PodManagementPolicy      string
		PublishNotReadyAddresses bool
		Template                 struct{ Spec podSpec }
	}
}

type podSpec struct {
	SecurityContext struct{ RunAsUser, RunAsGroup, FSGroup uint32 }
	Containers      []struct {
		Args  []string
		Env   []struct{ Name, Value string }
		Ports []struct {
			Name          string
			ContainerPort int
		}
		LivenessProbe, ReadinessProbe probe
		VolumeMounts                  []struct {
			Name, MountPath string
			ReadOnly        bool
		}
	}
	Volumes []struct {
		Name   string
		Secret *struct{ DefaultMode os.FileMode }
	}
}

type probe struct {
	HTTPGet struct{ Scheme, Port, Path string }
}

// validate returns the objects of the manifests by "kind/name".
func (s apiServer) validate(t *testing.T) map[string]object {
	objects := map[string]object{}
	for _, file := range []string{
		"kubernetes.yaml", "kubernetes-restore.yaml", "kubernetes-rewind.yaml", "kubernetes-worker.yaml",
	} {
		manifest := strings.ReplaceAll(withRedis(readFile(t, root, "deploy", file)), "#backup ", "")
		for document := range strings.SplitSeq(manifest, "\n---\n") {
			accepted, err := s.dryRun(t, document)
			must(t, err)
			var o object
			must(t, json.Unmarshal(accepted, &o))
			objects[o.Kind+"/"+o.Metadata.Name] = o

			// The server must really check field names and the security level.
			for right, wrong := range map[string]string{
				"\nspec:\n": "\nspec:\n  unknown: 1\n", "runAsNonRoot: true": "runAsNonRoot: false",
			} {
				if broken := strings.Replace(document, right, wrong, 1); broken != document {
					if _, err := s.dryRun(t, broken); err == nil {
						t.Errorf("the server accepts a %s with %q", o.Kind, wrong)
					}
				}
			}
		}
	}
	return objects
}

// pod stands for a pod and its volumes, which outlive its processes.
type pod struct {
	*machine
	image    *image
	operator *machine // has the content of the Secret
}

// command prepares the volumes as the kubelet does, and returns the container's command.
func (p pod) command(spec podSpec) *exec.Cmd {
	t, container, security := p.t, spec.Containers[0], spec.SecurityContext
	var volumes []string
	for _, mount := range container.VolumeMounts {
		dir := filepath.Join(p.image.root, mount.MountPath)
		if v := spec.Volumes[0]; v.Name == mount.Name && v.Secret != nil {
			must(t, os.RemoveAll(dir))
			p.operator.copyCerts(filepath.Join(dir, "..data"), security.FSGroup, v.Secret.DefaultMode)
			run(t, dir, "sh", "-c", "ln -s ..data/* .")
			continue
		}
		must(t, os.MkdirAll(dir, 0o755))
		must(t, os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700))
		must(t, os.Chown(dir, 0, int(security.FSGroup)))
		must(t, os.Chmod(dir, os.ModeSetgid|0o775))
		if !mount.ReadOnly {
			volumes = append(volumes, mount.MountPath)
		}
	}
	args := slices.Clone(container.Args)
	var env []string
	for _, variable := range container.Env {
		value := cmp.Or(variable.Value, namespace) // the only one with valueFrom is the namespace
		env = append(env, variable.Name+"="+value)
		for i, arg := range args {
			args[i] = strings.ReplaceAll(arg, "$("+variable.Name+")", value)
		}
	}
	c := p.image.command(p.machine, security.RunAsUser, security.RunAsGroup, volumes, args)
	c.Env = append(c.Env, env...)
	return c
}

// exec runs drystone in the pod's container, like `kubectl exec`, and returns its standard output.
func (p pod) exec(spec podSpec, args ...string) (out string, err error) {
	user := spec.SecurityContext
	c := p.image.command(p.machine, user.RunAsUser, user.RunAsGroup, nil, args)
	err = p.thread.Do(func() (err error) {
		out, err = output(c)
		return err
	})
	return out, err
}

func (p pod) eraseVolume() {
	must(p.t, os.RemoveAll(filepath.Join(p.image.root, "var/lib/drystone")))
}

// waitProbes waits until the container's probes succeed, as the kubelet sends them.
func (p pod) waitProbes(spec podSpec) {
	container := spec.Containers[0]
	ports := map[string]string{}
	for _, port := range container.Ports {
		ports[port.Name] = strconv.Itoa(port.ContainerPort)
	}
	for _, probe := range []probe{container.LivenessProbe, container.ReadinessProbe} {
		get := probe.HTTPGet
		url := strings.ToLower(get.Scheme) + "://" + p.ip + ":" + ports[get.Port]
		caller{client: p.operator.client(""), url: url}.waitOK(p.t, get.Path)
	}
}

// TestKubernetes validates the manifests. It then runs the containers that the API server returned,
// through the steps of docs/operate/deploy.md: first start, a full restart, a new volume,
// a restore, and a restore to a moment.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	var objects map[string]object
	t.Run("dry run", func(t *testing.T) { objects = startAPIServer(t).validate(t) })
	if objects == nil {
		return
	}
	set := objects["StatefulSet/drystone"].Spec
	if set.PodManagementPolicy != "Parallel" ||
		!objects["Service/"+set.ServiceName].Spec.PublishNotReadyAddresses {
		t.Error("the first pod would wait forever for the others")
	}
	if set.UpdateStrategy.Type != "OnDelete" {
		t.Error("with Parallel, a rolling update may delete a second pod while one is down")
	}

	n, spec := newNetwork(t), set.Template.Spec
	operator, service := n.add("operator"), "drystone."+namespace+".svc"
	var pods []pod
	for i := range set.Replicas {
		pods = append(pods, pod{n.add(fmt.Sprint("drystone-", i)), unpackImage(t), operator})
	}
	for _, p := range pods {
		for _, other := range pods {
			p.resolve(fmt.Sprintf("%s.%s.%s.svc", other.name, set.ServiceName, namespace), other.ip)
		}
	}
	operator.resolve(service, pods[0].ip)
	binary := pods[0].image.binary()
	token := operator.initCerts(binary, service+":12380")
	nodes := make([]*daemon, len(pods))
	startPods := func() {
		for i, p := range pods {
			if nodes[i] == nil {
				nodes[i] = p.start(p.command(spec))
			}
		}
		for _, p := range pods {
			p.waitProbes(spec)
		}
		operator.waitHealthy(binary)
	}
	deletePod := func(i int) {
		nodes[i].stop()
		nodes[i] = nil
		pods[i].eraseVolume()
	}
	startPods()
	operator.run(binary, "kv", "put", "color", "red")
	first := fmt.Sprintf("%s.%s.%s.svc", pods[0].name, set.ServiceName, namespace)
	operator.resolve(first, pods[0].ip)
	operator.run(binary, "leader", "transfer", "1")
	operator.awaitRedis(service, "certs/ca.pem", token, "SENTINEL get-master-addr-by-name drystone",
		fmt.Sprintf(`[%q "6379"]`, first))
	operator.awaitRedis(first, "certs/ca.pem", token, "GET color", `"red"`)

	for i := range nodes { // a full restart
		nodes[i].stop()
		nodes[i] = nil
	}
	startPods()

	operator.run(binary, "member", "replace", "3", "--yes", "--timeout=1m")
	nodes[2].signal(syscall.SIGTERM) // it may have ended by itself
	nodes[2] = nil
	pods[2].eraseVolume()
	startPods()

	operator.run(binary, "backup", "backup")
	for i := range pods {
		deletePod(i)
	}
	restore := pods[0].command(objects["Pod/drystone-restore"].Spec.podSpec)
	restore.Stdin = strings.NewReader(readFile(t, operator.path("backup")))
	if status := pods[0].start(restore).wait(); status != 0 {
		t.Fatalf("the restore ended with exit status %d", status)
	}
	startPods()
	expect(t, "the restored key", operator.run(binary, "kv", "get", "color"), "red")

	operator.run(binary, "kv", "put", "color", "blue")
	cluster := regexp.MustCompile(`cluster: (\w+)`).FindStringSubmatch(operator.run(binary, "status"))
	subfolder := "/var/backups/drystone/" + cluster[1] + "-1"
	eventually(t, "the continuous backup has begun", func() error {
		_, err := pods[0].exec(spec, "inspect", subfolder)
		return err
	})
	operator.run(binary, "kv", "delete", "color")
	var mistake []string
	eventually(t, "the continuous backup has the deletion", func() error {
		out, err := pods[0].exec(spec, "inspect", subfolder, "--writes", "--who")
		mistake = regexp.MustCompile(`(\S+) admin deleteKey color`).FindStringSubmatch(out)
		if mistake == nil {
			return fmt.Errorf("it has %q, %v", out, err)
		}
		return nil
	})
	for i := range pods {
		deletePod(i)
	}
	rewind := pods[0].command(objects["Pod/drystone-rewind"].Spec.podSpec)
	for i, arg := range rewind.Args {
		rewind.Args[i] = strings.NewReplacer("SUBFOLDER", subfolder, "MOMENT", mistake[1]).Replace(arg)
	}
	if status := pods[0].start(rewind).wait(); status != 0 {
		t.Fatalf("the restore to a moment ended with exit status %d", status)
	}
	startPods()
	expect(t, "the key before its deletion", operator.run(binary, "kv", "get", "color"), "blue")
}
