// Package hosts follows the operator's manual with the output of `make dist`, under a real systemd
// and a real container runtime. Its tests need Linux and root, and run only in `make test-hosts`.
//
// Each runtime runs in a sandbox, which has its own cgroup and namespaces, so the tests use the
// manual's ports, paths and host names without changing the machine that runs them.
package hosts
