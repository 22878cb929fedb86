package hosts

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// sandbox is a cgroup and a set of namespaces for one runtime. It shares the machine's files, but
// has its own mounts, /run, processes and host name, and a network with loopback only. Its
// processes end with the test, even if the test is killed.
type sandbox struct {
	t      *testing.T
	dir    string // a temporary directory, in which scripts start
	pid    string // of its first process, as seen from outside
	cgroup string // the cgroup's directory
}

// sandboxInit is the first process of a sandbox. It mounts cgroup2 because crun rejects a hybrid
// hierarchy, and then reaps orphans until its standard input is closed.
const sandboxInit = `
mount -t proc proc /proc
umount --recursive --lazy /sys/fs/cgroup || true
mount -t cgroup2 none /sys/fs/cgroup
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs tmpfs /dev/shm
ip link set lo up
echo ready
read -r || true`

func newSandbox(t *testing.T) *sandbox {
	t.Helper()
	s := &sandbox{t: t, dir: t.TempDir(), cgroup: newCgroup(t)}
	c := s.inCgroup("unshare", "--cgroup", "--mount", "--net", "--uts", "--ipc",
		"bash", "-ec", sandboxInit)
	c.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	c.Stderr = os.Stderr
	stdin, err := c.StdinPipe()
	must(t, err)
	stdout, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	t.Cleanup(func() {
		stdin.Close()
		c.Wait()
	})
	if _, err := bufio.NewReader(stdout).ReadString('\n'); err != nil {
		t.Fatalf("the sandbox did not start: %v", err)
	}
	s.pid = strconv.Itoa(c.Process.Pid)
	return s
}

// newCgroup creates a cgroup below that of the test, so that the test's limits apply to it.
func newCgroup(t *testing.T) string {
	t.Helper()
	mount, err := output(exec.Command("findmnt", "-nft", "cgroup2", "-o", "TARGET"))
	if err != nil {
		slow.Lacks(t, "cgroup2")
	}
	_, own, _ := strings.Cut("\n"+readFile(t, "/proc/self/cgroup"), "\n0::")
	dir, err := os.MkdirTemp(filepath.Join(mount, strings.TrimSpace(own)), "drystone-")
	must(t, err)
	t.Cleanup(func() {
		eventually(t, "the cgroup is empty", func() error {
			_, err := output(exec.Command("find", dir, "-depth", "-type", "d", "-delete"))
			return err
		})
	})
	return dir
}

// inCgroup returns a command that runs in the sandbox's cgroup.
func (s *sandbox) inCgroup(command ...string) *exec.Cmd {
	const join = `echo 0 >"$0/cgroup.procs" && exec "$@"`
	return exec.Command("sh", append([]string{"-c", join, s.cgroup}, command...)...)
}

// command returns a command that runs a bash script in the sandbox. The script stops at an error.
func (s *sandbox) command(script string) *exec.Cmd {
	return s.inCgroup("nsenter", "--target", s.pid, "--all", "env", "--chdir", s.dir,
		"bash", "-eo", "pipefail", "-c", script)
}

// try runs a script, and returns its standard output.
func (s *sandbox) try(script string) (string, error) { return output(s.command(script)) }

// run runs a script, which must succeed, and returns its standard output.
func (s *sandbox) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	must(s.t, err)
	return out
}

// address returns the IP address that connect gives to the sandbox with this index.
func address(index int) string { return fmt.Sprintf("192.0.2.%d", index+1) }

// connect joins sandboxes by a bridge, which has no link to any other network.
func connect(t *testing.T, sandboxes ...*sandbox) {
	t.Helper()
	bridge := newSandbox(t)
	bridge.run("ip link add br0 up type bridge")
	for i, s := range sandboxes {
		port := fmt.Sprint("port", i)
		// The other sandbox's process ID is valid only outside the bridge's PID namespace.
		_, err := output(exec.Command("nsenter", "--target", bridge.pid, "--net",
			"ip", "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", s.pid))
		must(t, err)
		bridge.run("ip link set " + port + " master br0 up")
		s.run("ip address add " + address(i) + "/24 dev eth0; ip link set eth0 up")
	}
}

// TestSandbox tells a machine that cannot run these tests from a fault of drystone.
func TestSandbox(t *testing.T) {
	needs(t)
	a, b := newSandbox(t), newSandbox(t)
	connect(t, a, b)
	expect(t, "the cgroup", a.run("grep ^0:: /proc/self/cgroup"), "0::/")
	expect(t, "the first process", a.run("cat /proc/1/comm"), "bash")
	expect(t, "the routes", b.run("ip route | cut -d ' ' -f 1"), "192.0.2.0/24")
}
