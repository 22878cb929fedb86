#!/usr/bin/env bash
# Runs a command beside a real Kubernetes of one machine: etcd, the control plane, a kubelet,
# kube-proxy, CoreDNS and containerd. A pool of local volumes stands in for a provisioner.
#
#	cluster.sh COMMAND...   the command gets KUBECONFIG, and reaches pods and Services by name
#	cluster.sh --check      only says what this machine lacks
#
# All of it runs in new namespaces and cgroups, and ends with the command. It has no route to the
# outside. With KEEP=1, its directory and logs are kept.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
PATH=$PATH:/usr/sbin:/sbin

lacks() {
	echo "Kubernetes cannot run here: it needs $*." >&2
	exit 2
}

check() {
	((EUID == 0)) || lacks root
	[[ -d /sys/fs/cgroup/memory ]] || lacks "cgroup v1, the only kind with which it was tried"
	for program in etcd coredns helm kubectl kubelet kube-{apiserver,controller-manager,scheduler,proxy}; do
		command -v "$program" >/dev/null || lacks "$program from conda-forge, which .ci/run kubernetes installs"
	done
	for program in containerd ctr runc conntrack iptables ip gcc openssl unshare; do
		command -v $program >/dev/null || lacks "$program from Debian, which .ci/run kubernetes installs"
	done
	export CNI_PLUGINS=${CNI_PLUGINS:-/usr/lib/cni}
	[[ -x $CNI_PLUGINS/bridge ]] || lacks "containernetworking-plugins in $CNI_PLUGINS, or CNI_PLUGINS"
}

# remove deletes what this script has made outside the namespaces.
remove() {
	[[ -z $holder ]] || kill -KILL "$holder" 2>/dev/null || true
	wait
	for cgroup in "${cgroups[@]}"; do
		for _ in {1..100}; do
			find "$cgroup" -depth -type d -delete 2>/dev/null && break
			sleep 0.2
		done
	done
	[[ -n ${KEEP:-} ]] || rm -rf "$KUBE_DIR"
}

check
[[ $1 != --check ]] || exit 0
KUBE_DIR=$(mktemp -d --tmpdir drystone-kubernetes-XXXXXX)
export KUBE_DIR
cgroups=()
holder=
trap remove EXIT
trap 'exit 130' INT TERM

# In each hierarchy, the kubelet gets a cgroup below the caller's as its root.
while IFS=: read -r _ controller path; do
	controller=${controller#name=}
	parent=/sys/fs/cgroup/${controller:-unified}${path%/}
	cgroup=$parent/${KUBE_DIR##*/}
	mkdir "$cgroup" || lacks "write access to $parent"
	cgroups+=("$cgroup")
	if [[ $controller == cpuset ]]; then
		cat "$parent/cpuset.cpus" >"$cgroup/cpuset.cpus"
		cat "$parent/cpuset.mems" >"$cgroup/cpuset.mems"
	fi
done </proc/self/cgroup

(
	for cgroup in "${cgroups[@]}"; do
		echo $BASHPID >"$cgroup/cgroup.procs"
	done
	exec unshare --net --mount --uts --ipc --cgroup --pid --fork --kill-child --mount-proc \
		bash "$here/machine.sh" "$@"
) &
holder=$!
status=0
wait $holder || status=$?
holder=
exit $status
