package deploy

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/base/process"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// The main thread must not become a machine's thread, because /proc/self describes it.
func init() { runtime.LockOSThread() }

// network is an Ethernet switch without an uplink.
type network struct {
	t        *testing.T
	hub      *machine
	machines int
}

// machine has its own network interfaces, host name, mounts and /etc/hosts. They belong to one
// thread, and to the processes and sockets that it creates.
type machine struct {
	t      *testing.T
	thread process.Starter
	name   string
	ip     string
	home   string            // the working directory of its commands
	hosts  map[string]string // the names that it can resolve, and their addresses
	env    []string
}

func newNetwork(t *testing.T) *network {
	t.Helper()
	slow.Needs(t, "ip")
	n := &network{t: t, hub: newMachine(t, "switch")}
	n.hub.run("ip", "link", "add", "name", "bridge0", "up", "type", "bridge")
	return n
}

// add returns a new machine on the network.
func (n *network) add(name string) *machine {
	n.t.Helper()
	n.machines++
	m, port := newMachine(n.t, name), fmt.Sprint("port", n.machines)
	m.ip = fmt.Sprint("192.0.2.", n.machines)
	var thread int
	m.do(func() error { thread = syscall.Gettid(); return nil })
	n.hub.run("ip", "link", "add", port, "up", "master", "bridge0", "type", "veth",
		"peer", "name", "eth0", "netns", strconv.Itoa(thread))
	m.run("ip", "address", "add", m.ip+"/24", "dev", "eth0")
	m.run("ip", "link", "set", "eth0", "up")
	return m
}

// addNodes returns three new machines a, b and c, which do not know each other's names yet.
func (n *network) addNodes() []*machine { return []*machine{n.add("a"), n.add("b"), n.add("c")} }

// newMachine returns a machine that has only a loopback interface.
func newMachine(t *testing.T, name string) *machine {
	t.Helper()
	m := &machine{t: t, thread: process.NewStarter(), name: name, home: t.TempDir(),
		hosts: map[string]string{}, env: []string{"PATH=" + os.Getenv("PATH")}}
	if err := m.thread.Do(func() error {
		return syscall.Unshare(syscall.CLONE_NEWNET | syscall.CLONE_NEWUTS | syscall.CLONE_NEWNS)
	}); err != nil {
		slow.Lacks(t, "root, for namespaces")
	}
	m.mount("", "/", syscall.MS_REC|syscall.MS_PRIVATE)
	m.do(func() error { return syscall.Sethostname([]byte(name)) })
	writeFile(t, m.path("hosts"), "", 0o644)
	m.resolve("localhost", "127.0.0.1")
	m.mount(m.path("hosts"), "/etc/hosts", syscall.MS_BIND)
	writeFile(t, m.path("resolv.conf"), "nameserver 127.0.0.1\n", 0o644)
	m.mount(m.path("resolv.conf"), "/etc/resolv.conf", syscall.MS_BIND)
	m.run("ip", "link", "set", "lo", "up")
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.home, name) }

func (m *machine) do(f func() error) {
	m.t.Helper()
	must(m.t, m.thread.Do(f))
}

func (m *machine) mount(source, target string, flags uintptr) {
	m.t.Helper()
	if err := m.thread.Do(func() error {
		return syscall.Mount(source, target, "", flags, "")
	}); err != nil {
		m.t.Fatalf("mount %q on %s: %v", source, target, err)
	}
}

// resolve adds a name to the machine's /etc/hosts.
func (m *machine) resolve(name, ip string) {
	m.t.Helper()
	m.hosts[name] = ip
	f, err := os.OpenFile(m.path("hosts"), os.O_WRONLY|os.O_APPEND, 0)
	must(m.t, err)
	_, err = fmt.Fprintln(f, ip, name)
	must(m.t, errors.Join(err, f.Close()))
}

// introduce makes the names of the others resolve on m.
func (m *machine) introduce(others ...*machine) {
	for _, other := range others {
		m.resolve(other.name, other.ip)
	}
}

func (m *machine) command(command ...string) *exec.Cmd {
	c := exec.Command(command[0], command[1:]...)
	c.Dir, c.Env = m.home, m.env
	return c
}

// try runs a command on the machine, and returns its standard output.
func (m *machine) try(command ...string) (out string, err error) {
	err = m.thread.Do(func() (err error) {
		out, err = output(m.command(command...))
		return err
	})
	return out, err
}

// run is like try, for a command that must succeed.
func (m *machine) run(command ...string) string {
	m.t.Helper()
	out, err := m.try(command...)
	must(m.t, err)
	return out
}

// waitHealthy waits until `drystone status --check` succeeds on the machine.
func (m *machine) waitHealthy(binary string) {
	m.t.Helper()
	eventually(m.t, "the cluster is healthy", func() error {
		_, err := m.try(binary, "status", "--check")
		return err
	})
}

// confine returns a command that runs as a user in the file system at dir, like a container or a
// sandboxed unit. Only the directories in volumes can be written to.
func (m *machine) confine(dir string, uid, gid uint32, volumes []string, args []string) *exec.Cmd {
	m.t.Helper()
	for _, file := range []string{"etc/hosts", "etc/resolv.conf"} {
		writeFile(m.t, filepath.Join(dir, file), "", 0o644)
	}
	must(m.t, os.MkdirAll(filepath.Join(dir, "proc"), 0o755))
	must(m.t, os.Chmod(dir, 0o755))
	// Each process gets mounts of its own, so that the test can change dir between processes.
	jail := m.t.TempDir()
	m.mount(dir, jail, syscall.MS_BIND)
	for _, shared := range []string{"/proc", "/etc/hosts", "/etc/resolv.conf"} {
		m.mount(shared, filepath.Join(jail, shared), syscall.MS_BIND|syscall.MS_REC)
	}
	for _, volume := range volumes {
		m.mount(filepath.Join(dir, volume), filepath.Join(jail, volume), syscall.MS_BIND)
	}
	m.mount("", jail, syscall.MS_BIND|syscall.MS_REMOUNT|syscall.MS_RDONLY)
	return &exec.Cmd{Path: args[0], Args: args, Dir: "/", Env: []string{},
		SysProcAttr: &syscall.SysProcAttr{
			Chroot: jail, Credential: &syscall.Credential{Uid: uid, Gid: gid},
		}}
}

// client returns an HTTP client on the machine. It trusts the CAs in caFile, or any certificate if
// caFile is "", as Kubernetes does for probes.
func (m *machine) client(caFile string) *http.Client {
	config := &tls.Config{InsecureSkipVerify: caFile == "", RootCAs: x509.NewCertPool()}
	if caFile != "" {
		config.RootCAs.AppendCertsFromPEM([]byte(readFile(m.t, caFile)))
	}
	dial := func(ctx context.Context, _, address string) (conn net.Conn, err error) {
		host, port, _ := net.SplitHostPort(address)
		if net.ParseIP(host) == nil {
			if host = m.hosts[host]; host == "" {
				return nil, fmt.Errorf("%s cannot resolve %s", m.name, address)
			}
		}
		err = m.thread.Do(func() (err error) {
			conn, err = new(net.Dialer).DialContext(ctx, "tcp4", net.JoinHostPort(host, port))
			return err
		})
		return conn, err
	}
	transport := &http.Transport{DialContext: dial, TLSClientConfig: config}
	m.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: proc.Timeout}
}

// caller sends requests to one server.
type caller struct {
	client *http.Client
	url    string
	token  string
}

// open sends a request. header has names and values in turn.
func (c caller) open(ctx context.Context, method, path, body string, header ...string) (
	*http.Response, error,
) {
	r, err := http.NewRequestWithContext(ctx, method, c.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	return c.client.Do(r)
}

// try sends a request, and returns the body of the response. Any status but 2xx is an error.
func (c caller) try(ctx context.Context, method, path, body string, header ...string) (
	string, error,
) {
	response, err := c.open(ctx, method, path, body, header...)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	reply, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode/100 != 2 {
		err = fmt.Errorf("%s %s: %s: %s", method, path, response.Status, reply)
	}
	return string(reply), err
}

// send is like try, for a request that must succeed.
func (c caller) send(t *testing.T, method, path, body string, header ...string) string {
	t.Helper()
	reply, err := c.try(t.Context(), method, path, body, header...)
	must(t, err)
	return reply
}

// waitOK waits until a GET of path succeeds.
func (c caller) waitOK(t *testing.T, path string) {
	t.Helper()
	eventually(t, c.url+path+" responds", func() error {
		_, err := c.try(t.Context(), "GET", path, "")
		return err
	})
}

// daemon is a process that ends with the test.
type daemon struct {
	t    *testing.T
	cmd  *exec.Cmd
	log  string
	done chan struct{}
}

// start starts a command on the machine. Its output is logged if the test fails.
func (m *machine) start(c *exec.Cmd) *daemon {
	m.t.Helper()
	return startDaemon(m.t, m.thread, c)
}

func startDaemon(t *testing.T, thread process.Starter, c *exec.Cmd) *daemon {
	t.Helper()
	d := &daemon{t: t, cmd: c, log: filepath.Join(t.TempDir(), "log"), done: make(chan struct{})}
	log, err := os.Create(d.log)
	must(t, err)
	defer log.Close()
	c.Stdout, c.Stderr = log, log
	if c.SysProcAttr == nil {
		c.SysProcAttr = &syscall.SysProcAttr{}
	}
	c.SysProcAttr.Pdeathsig = syscall.SIGKILL
	must(t, thread.Do(c.Start))
	go func() {
		defer close(d.done)
		c.Wait() // wait returns the exit status
	}()
	t.Cleanup(func() {
		d.signal(syscall.SIGKILL)
		if t.Failed() {
			lines := strings.Split(d.output(), "\n")
			t.Logf("%s\n%s", c, strings.Join(lines[max(0, len(lines)-20):], "\n"))
		}
	})
	return d
}

func (d *daemon) output() string { return readFile(d.t, d.log) }

// wait waits until the process has ended, and returns its exit status, or -1 after a signal.
func (d *daemon) wait() int {
	<-d.done
	return d.cmd.ProcessState.ExitCode()
}

// signal sends a signal unless the process has ended, and calls wait.
func (d *daemon) signal(sig syscall.Signal) int {
	d.cmd.Process.Signal(sig)
	return d.wait()
}

// stop ends the process with SIGTERM, after which it must exit with status 0.
func (d *daemon) stop() {
	d.t.Helper()
	if status := d.signal(syscall.SIGTERM); status != 0 {
		d.t.Fatalf("%s: exit status %d after SIGTERM", d.cmd, status)
	}
}
