package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// buildImage runs `make image` once, and returns the path of its archive. TEST_IMAGE names an
// archive to test instead.
var buildImage = sync.OnceValues(func() (string, error) {
	if path := os.Getenv("TEST_IMAGE"); path != "" {
		return path, nil
	}
	if _, err := output(exec.Command("make", "-C", root, "image", "ENGINE=")); err != nil {
		return "", err
	}
	return filepath.Abs(filepath.Join(root, "dist", "drystone-image.tar"))
})

// podmanSetup configures a Podman that keeps all its state in the sandbox, and needs neither
// systemd, cgroup controllers nor CAP_SYS_RESOURCE. So the manual's commands run without changes.
const podmanSetup = `
mkdir -p /var/lib/containers
mount -t tmpfs tmpfs /var/lib/containers
mkdir docker
echo '{}' > docker/config.json
cat > containers.conf <<END
[containers]
cgroups = "disabled"
default_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]
http_proxy = false
log_driver = "k8s-file"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
runtime = "crun"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
END
`

// podmanPrelude makes docker mean the sandbox's Podman.
const podmanPrelude = `
export CONTAINERS_CONF=$PWD/containers.conf STORAGE_DRIVER=vfs no_proxy='*'
export DOCKER_HOST=unix:///run/podman.sock DOCKER_CONFIG=$PWD/docker
unset IMAGE CONTAINER_HOST DOCKER_CONTEXT
docker() { if [ "$1" = compose ]; then docker-compose "${@:2}"; else podman "$@"; fi; }
`

// engine is a sandbox with Podman and the image.
type engine struct{ *sandbox }

func newEngine(t *testing.T) engine {
	t.Helper()
	needs(t, "podman", "crun", "iptables", "curl", "redis-cli",
		"/usr/lib/podman/netavark", "/usr/lib/podman/aardvark-dns")
	archive, err := buildImage()
	must(t, err)
	e := engine{newSandbox(t)}
	e.run(podmanSetup + "docker load -i '" + archive + "'")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(e.try("tail -n 30 background.log || true; docker ps -a; " +
				"for c in $(docker ps -aq); do docker logs --tail 30 $c 2>&1; done"))
		}
	})
	return e
}

func (e engine) try(script string) (string, error) { return e.sandbox.try(podmanPrelude + script) }

func (e engine) run(script string) string {
	e.t.Helper()
	return e.sandbox.run(podmanPrelude + script)
}

// start runs a script in the background, until the sandbox ends.
func (e engine) start(script string) {
	e.t.Helper()
	e.run("(" + script + ") >>background.log 2>&1 &")
}

// await repeats a script until it succeeds with want in its output.
func (e engine) await(script, want string) {
	e.t.Helper()
	eventually(e.t, fmt.Sprintf("%s prints %q", script, want), func() error {
		out, err := e.try(script)
		if err == nil && !strings.Contains(out, want) {
			return fmt.Errorf("it printed %q", out)
		}
		return err
	})
}
