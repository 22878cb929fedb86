package hosts

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	debianSuite = "bookworm"

	// The release from which the tests upgrade.
	oldCommit  = proc.Release15
	oldVersion = "0.15.0"
)

// cached returns a directory in the user's cache. If it does not exist yet, a bash script first
// fills it. The script starts in the repository, with the directory as $0 and args from $1 on.
func cached(t *testing.T, name, script string, args ...string) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	dir := filepath.Join(cache, "drystone-tests", name)
	if _, err := os.Stat(dir); err == nil {
		return dir
	}
	must(t, os.MkdirAll(filepath.Dir(dir), 0o700))
	temp, err := os.MkdirTemp(filepath.Dir(dir), "building-")
	must(t, err)
	defer os.RemoveAll(temp)
	t.Logf("building %s, which later runs reuse", dir)
	c := exec.Command("bash", append([]string{"-eo", "pipefail", "-c", script, temp}, args...)...)
	c.Dir = root
	_, err = output(c)
	must(t, err)
	must(t, os.Rename(temp, dir))
	return dir
}

// debianRoot returns a root file system with systemd, from the mirror that this machine's apt uses.
// TEST_DEBIAN_ROOT names a ready one instead.
func debianRoot(t *testing.T) string {
	t.Helper()
	if dir := os.Getenv("TEST_DEBIAN_ROOT"); dir != "" {
		return dir
	}
	slow.Needs(t, "apt-get", "debootstrap")
	mirrors, err := output(exec.Command("apt-get", "indextargets", "--format", "$(REPO_URI)",
		"Label: Debian"))
	must(t, err)
	if mirrors == "" {
		slow.Lacks(t, "a Debian mirror in apt's lists (run apt-get update, or set TEST_DEBIAN_ROOT)")
	}
	// In a namespace of its own, a debootstrap that fails leaves no mounts behind.
	return cached(t, "debian-"+debianSuite, `chmod 755 "$0"
		unshare --mount debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus "$1" "$0" "$2"`,
		debianSuite, strings.Fields(mirrors)[0])
}

func newPackage(t *testing.T) string {
	t.Helper()
	return distFile(t, "*_"+runtime.GOARCH+".deb")
}

// oldPackage returns the package that `make dist` builds at oldCommit.
func oldPackage(t *testing.T) string {
	t.Helper()
	proc.NeedsCommit(t, oldCommit)
	dir := cached(t, "package-"+oldCommit, `git archive --prefix=tree/ "$1" | tar -xC "$0"
		cd "$0"
		make -C tree dist VERSION="$2" ARCH="$3"
		mv tree/dist/*.deb .
		rm -r tree`, oldCommit, oldVersion, runtime.GOARCH)
	return filepath.Join(dir, "drystone_"+oldVersion+"_"+runtime.GOARCH+".deb")
}
