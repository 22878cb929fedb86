// Package kubernetes tests docs/operate/kubernetes.md on a real Kubernetes, with the manual's own
// commands, under a load that counts acknowledged, lost and duplicated jobs. `make test-kubernetes`
// runs its tests inside cluster.sh.
package kubernetes
