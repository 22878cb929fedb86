// Package hosts follows the operator's manual with the output of `make dist`, under a real systemd
// and a real container runtime. Its tests need Linux and root, and run only in `make test-hosts`.
//
// Each runtime runs in a sandbox, which has its own cgroup and namespaces, so the tests use the
// manual's ports, paths and host names without changing the machine that runs them.
//
// The container tests need podman, crun, netavark, aardvark-dns, iptables, curl, redis-cli and
// docker-compose. They trigger the health checks themselves, because Podman leaves that to systemd.
// They turn cgroups off, so no memory limit is enforced.
//
// The systemd tests use Debian 12 in systemd-nspawn containers that share a kernel. A reboot there
// is a clean shutdown and a new start of systemd, and never a power failure. The load is one client
// that pushes jobs. No push may fail, and each job must run once.
//
// These tests need root, the git history, and the packages debootstrap and systemd-container. The
// first run fetches a root file system from the Debian mirror that apt uses, and builds the package
// of 0.15. Both are cached in ~/.cache/drystone-tests. To use an existing root file system, set
// TEST_DEBIAN_ROOT. To use files that `make dist` has already built, set TEST_DIST to their
// directory. Both variables take an absolute path.
package hosts
