// Package kubernetes tests docs/operate/kubernetes.md on a real Kubernetes, with the manual's own
// commands, under a load that counts acknowledged, lost and duplicated jobs. `make test-kubernetes`
// runs its tests inside cluster.sh.
//
// The tests use Helm 4.2, Kubernetes 1.34 and containerd 1.6 on one machine. These setups have
// never been run:
//
//   - Kubernetes with several machines, a dead machine, cgroup v2 or CSI volumes;
//   - an enforced memory limit;
//   - Helm 3, Argo CD and the Prometheus Operator.
package kubernetes
