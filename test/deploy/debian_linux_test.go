package deploy

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestUnitIsValid reads the output of systemd-analyze, which exits with 0 after an unknown key.
func TestUnitIsValid(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "systemd-analyze")
	verify := func(name, unit string) string {
		path := filepath.Join(t.TempDir(), name+".service")
		// The program of ExecStart must exist.
		writeFile(t, path, strings.Replace(unit, "=/usr/bin/drystone ", "=/bin/true ", 1), 0o644)
		out, err := exec.Command("systemd-analyze", "verify", "--man=no", path).CombinedOutput()
		if err != nil {
			t.Fatalf("systemd-analyze verify: %v\n%s", err, out)
		}
		// It also reports the machine's own units that this one depends on.
		return strings.Join(regexp.MustCompile(`.*drystone.*`).FindAllString(string(out), -1), "\n")
	}
	unit := readFile(t, root, "deploy/drystone.service")
	if verify("drystone", strings.Replace(unit, "ProtectHome=", "ProtectHomes=", 1)) == "" {
		t.Error("a misspelled key is not reported")
	}
	expect(t, "systemd-analyze verify", verify("drystone", unit), "")
	worker := readFile(t, root, "deploy/drystone-worker.service")
	expect(t, "the worker's unit", verify("drystone-worker", worker), "")
}

// system is a scratch root file system on a machine, with its own dpkg database and users.
type system struct {
	*machine
	root string
}

func newSystem(m *machine) system {
	slow.Needs(m.t, "dpkg")
	s := system{m, m.path("root")}
	for _, file := range []string{"var/lib/dpkg/status", "etc/passwd", "etc/group"} {
		writeFile(m.t, s.file(file), "", 0o644)
	}
	return s
}

func (s system) file(path string) string { return filepath.Join(s.root, path) }

func (s system) dpkg(args ...string) string {
	s.t.Helper()
	// The settings of a minimal system exclude man pages.
	return s.run(append([]string{"dpkg", "--root=" + s.root, "--log=" + s.path("dpkg.log"),
		"--force-script-chrootless", "--path-include=*"}, args...)...)
}

func (s system) install() {
	s.t.Helper()
	s.dpkg("--install", releaseFile(s.t, "drystone_1.2.3~rc.1_"+runtime.GOARCH+".deb"))
}

// setting returns the value of a key in the installed unit.
func (s system) setting(key string) string {
	s.t.Helper()
	unit := readFile(s.t, s.file("usr/lib/systemd/system/drystone.service"))
	m := regexp.MustCompile(`(?m)^` + key + `=(.*)`).FindStringSubmatch(unit)
	if m == nil {
		s.t.Fatalf("the unit has no %s", key)
	}
	return m[1]
}

// owner returns the IDs of the data directory's owner, which must be the unit's user.
func (s system) owner() (uid, gid uint32) {
	s.t.Helper()
	var stat syscall.Stat_t
	must(s.t, syscall.Stat(s.file("var/lib/drystone"), &stat))
	user := fmt.Sprintf("%s:x:%d:%d:", s.setting("User"), stat.Uid, stat.Gid)
	if stat.Uid == 0 || stat.Mode&0o077 != 0 ||
		!strings.Contains(readFile(s.t, s.file("etc/passwd")), user) {
		s.t.Fatalf("the data directory has owner %d and mode %o", stat.Uid, stat.Mode)
	}
	return stat.Uid, stat.Gid
}

// startUnit runs the unit's command line with its user and environment. As with
// ProtectSystem=strict, only the state directory can be written to.
func (s system) startUnit() *daemon {
	s.t.Helper()
	uid, gid := s.owner()
	c := s.confine(s.root, uid, gid, []string{"var/lib/" + s.setting("StateDirectory")},
		strings.Fields(s.setting("ExecStart")))
	c.Env = strings.Fields(s.setting("Environment"))
	return s.start(c)
}

// TestPackage follows a package from its installation to its purge.
func TestPackage(t *testing.T) {
	slow.Needs(t, "ip")
	t.Parallel()
	s := newSystem(newMachine(t, "server"))
	s.install()
	for _, path := range []string{
		"usr/share/man/man1/drystone.1.gz", "usr/share/man/man1/drystone-member-replace.1.gz",
		"usr/share/bash-completion/completions/drystone", "usr/share/zsh/vendor-completions/_drystone",
		"usr/share/fish/vendor_completions.d/drystone.fish", "usr/share/doc/drystone/copyright",
	} {
		if readFile(t, s.file(path)) == "" {
			t.Errorf("%s is empty", path)
		}
	}
	expect(t, "enabled units and data", s.run("find", s.root, "-path", "*.wants/*", "-o",
		"-path", "*/var/lib/drystone/*"), "")

	node, local := s.startUnit(), caller{client: s.client(""), url: "http://localhost:12380"}
	local.waitOK(t, "/readyz")
	local.send(t, "PUT", "/v1/kv/color", "red")
	node.stop()

	// An upgrade keeps the operator's settings, and systemd does not retry wrong ones.
	config := s.file("etc/drystone/drystone.toml")
	writeFile(t, config, "no-such-setting = 1\n", 0o644)
	s.install()
	expect(t, "the exit status with a wrong setting", fmt.Sprint(s.startUnit().wait()),
		s.setting("RestartPreventExitStatus"))

	writeFile(t, s.file("etc/drystone/certs/ca.key"), "secret", 0o640)
	listData := func() string {
		return s.run("sh", "-c", "find root/var/lib/drystone root/etc/drystone/certs -type f "+
			"-exec cksum {} + | sort; cat root/etc/passwd")
	}
	before := listData()
	for _, action := range []string{"--remove", "--purge"} {
		s.dpkg(action, "drystone")
		expect(t, "the data after "+action, listData(), before)
		if _, err := os.Stat(s.file("usr/bin/drystone")); err == nil {
			t.Errorf("the binary exists after %s", action)
		}
	}

	s.install()
	node = s.startUnit()
	local.waitOK(t, "/readyz")
	expect(t, "the key after a new installation",
		s.run(s.file("usr/bin/drystone"), "kv", "get", "color", "--endpoints=localhost:12380"), "red")
	// A crash must not look like a wrong setting.
	if status := node.signal(syscall.SIGQUIT); status != -1 {
		t.Errorf("a crash ends with exit status %d, and not with a signal", status)
	}
}

// TestPackageCluster enables the settings for a cluster in the package's configuration file.
func TestPackageCluster(t *testing.T) {
	t.Parallel()
	n := newNetwork(t)
	nodes, operator := n.addNodes(), n.add("operator")
	operator.introduce(nodes...)
	var binary, token string
	for i, m := range nodes {
		m.resolve(m.name, "127.0.1.1") // as Debian's installer does
		m.introduce(nodes[(i+1)%3], nodes[(i+2)%3])
		s := newSystem(m)
		s.install()
		if binary == "" {
			binary = s.file("usr/bin/drystone")
			token = operator.initCerts(binary, "a:12380,b:12380,c:12380")
		}
		_, gid := s.owner()
		operator.copyCerts(s.file("etc/drystone/certs"), gid, 0o640)
		s.run("sed", "-i", "-E", `s/^#(cluster|id|peer|http|certs|hostname|resp) =/\1 =/`,
			s.file("etc/drystone/drystone.toml"))
		s.startUnit()
	}
	operator.waitHealthy(binary)
	operator.run(binary, "kv", "put", "color", "red")
	operator.run(binary, "leader", "transfer", "2")
	operator.awaitRedis("a", "certs/ca.pem", token, "SENTINEL get-master-addr-by-name drystone",
		`["b" "6379"]`)
}
