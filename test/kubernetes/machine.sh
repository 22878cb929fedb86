#!/usr/bin/env bash
# Process 1 of the namespaces of cluster.sh. It starts Kubernetes, and then runs its arguments.
set -euo pipefail
here=$(dirname "$0")
address=10.244.0.1
export KUBECONFIG=$KUBE_DIR/kubeconfig KUBECACHEDIR=$KUBE_DIR/cache CONTAINERD_NAMESPACE=k8s.io
export HELM_CACHE_HOME=$KUBE_DIR/cache HELM_CONFIG_HOME=$KUBE_DIR/cache
unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY

daemon() { "$@" >"$1.log" 2>&1 </dev/null & }

# await DAEMON COMMAND... repeats a command until it succeeds, or prints the end of the daemon's log.
await() {
	local end=$((SECONDS + 300))
	until "${@:2}" >/dev/null 2>&1; do
		if ((SECONDS > end)); then
			echo "$1 has not started:" >&2
			tail "$1.log" >&2
			exit 2
		fi
		sleep 0.5
	done
}

# A kubelet sets three sysctls that belong to no namespace. So the real ones are read-only here, and
# it reads private files that already have its values.
protect_kernel() {
	for dir in /proc/sys/{vm,kernel,fs}; do
		mount --bind "$dir" "$dir"
		mount -o remount,bind,ro "$dir"
	done
	for setting in vm/overcommit_memory=1 kernel/panic=10 kernel/panic_on_oops=1; do
		echo "${setting#*=}" >"sysctl-${setting#*/}"
		mount --bind "sysctl-${setting#*/}" "/proc/sys/${setting%=*}"
	done
}

mount_private() {
	mkdir -p sys var/lib var/log
	mount -t sysfs -o ro sysfs sys
	mount --move sys /sys
	mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
	while IFS=: read -r _ controller _; do
		dir=${controller#name=}
		dir=/sys/fs/cgroup/${dir:-unified}
		mkdir "$dir"
		case $controller in
		'') mount -t cgroup2 none "$dir" ;;
		name=*) mount -t cgroup -o "none,$controller" none "$dir" ;;
		*) mount -t cgroup -o "$controller" none "$dir" ;;
		esac
	done </proc/self/cgroup
	mount --bind var/lib /var/lib
	mount --bind var/log /var/log
	printf 'nameserver %s\nsearch svc.cluster.local cluster.local\noptions ndots:5\n' $address >resolv.conf
	mount --bind resolv.conf /etc/resolv.conf
	mount -t tmpfs tmpfs /run
	mount --make-rshared /
}

# Both sysctls belong to the network namespace.
create_network() {
	hostname machine
	ip link set lo up
	ip link add cni0 address 02:00:00:00:00:01 type bridge
	ip address add $address/16 dev cni0
	ip link set cni0 up
	ip route add 10.96.0.0/16 dev cni0
	echo 1 >/proc/sys/net/ipv4/ip_forward
	echo 1 >/proc/sys/net/bridge/bridge-nf-call-iptables
}

start_api_server() {
	mkdir pki
	openssl genrsa -out pki/accounts.key 2048 2>/dev/null
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,admin,system:masters" >pki/tokens
	cat >kubeconfig <<-END
		{"apiVersion": "v1", "kind": "Config", "current-context": "test",
		 "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
		 "users": [{"name": "admin", "user": {"token": "$token"}}],
		 "clusters": [{"name": "test", "cluster": {"server": "https://$address:6443",
		   "certificate-authority": "$KUBE_DIR/pki/apiserver.crt"}}]}
	END
	daemon etcd --data-dir etcd --unsafe-no-fsync --listen-client-urls http://127.0.0.1:2379 \
		--advertise-client-urls http://127.0.0.1:2379
	# The watch cache needs a newer etcd than 3.4.
	daemon kube-apiserver --etcd-servers http://127.0.0.1:2379 --watch-cache=false --cert-dir pki \
		--advertise-address $address --service-cluster-ip-range 10.96.0.0/16 \
		--token-auth-file pki/tokens --authorization-mode RBAC \
		--service-account-issuer https://kubernetes.default.svc \
		--service-account-key-file pki/accounts.key --service-account-signing-key-file pki/accounts.key \
		--kubelet-preferred-address-types InternalIP
}

# Without CAP_SYS_RESOURCE, containerd cannot lower oom_score_adj.
start_runtime() {
	mkdir cni pause
	cat >containerd.toml <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt", "io.containerd.snapshotter.v1.aufs"]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "localhost/pause:1"
		restrict_oom_score_adj = true
		disable_apparmor = true
		cni = {bin_dir = "$CNI_PLUGINS", conf_dir = "$KUBE_DIR/cni"}
	END
	cat >cni/pods.conflist <<-END
		{"cniVersion": "0.4.0", "name": "pods", "plugins": [
		 {"type": "bridge", "bridge": "cni0", "hairpinMode": true, "ipam": {"type": "host-local",
		  "subnet": "10.244.0.0/16", "gateway": "$address", "routes": [{"dst": "10.96.0.0/16"}]}}]}
	END
	daemon containerd --config containerd.toml
	gcc -static -x c -o pause/pause - <<-END
		#include <signal.h>
		#include <unistd.h>
		void end(int signal) { _exit(0); }
		int main() { signal(SIGTERM, end); for (;;) pause(); }
	END
	await containerd ctr version
	bash "$here/image.sh" localhost/pause:1 /usr/bin/pause=pause/pause
}

start_components() {
	await kube-apiserver kubectl get --raw /readyz
	# Without these two controllers, a busy machine does not lose its pods.
	daemon kube-controller-manager --kubeconfig kubeconfig --leader-elect=false --secure-port 0 \
		--service-account-private-key-file pki/accounts.key --root-ca-file pki/apiserver.crt \
		--flex-volume-plugin-dir "$KUBE_DIR/flex" \
		--controllers '*,-node-lifecycle-controller,-taint-eviction-controller'
	daemon kube-scheduler --kubeconfig kubeconfig --leader-elect=false --secure-port 0
	: >empty
	cat >kubelet.json <<-END
		{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration",
		 "containerRuntimeEndpoint": "unix:///run/containerd/containerd.sock",
		 "cgroupDriver": "cgroupfs", "failCgroupV1": false, "failSwapOn": false,
		 "protectKernelDefaults": true, "oomScoreAdj": 0, "maxOpenFiles": $(ulimit -Hn),
		 "clusterDNS": ["$address"], "clusterDomain": "cluster.local", "resolvConf": "$KUBE_DIR/empty",
		 "volumePluginDir": "$KUBE_DIR/flex", "imageGCHighThresholdPercent": 100,
		 "evictionHard": {"memory.available": "100Mi"},
		 "authentication": {"anonymous": {"enabled": true}, "webhook": {"enabled": false}},
		 "authorization": {"mode": "AlwaysAllow"}}
	END
	daemon kubelet --config kubelet.json --kubeconfig kubeconfig --node-ip $address
	daemon kube-proxy --kubeconfig kubeconfig --cluster-cidr 10.244.0.0/16 \
		--conntrack-max-per-core 0 --oom-score-adj 0
	# As with kubeadm before 1.32, the DNS may give a restarted pod's old address for 30 s.
	cat >Corefile <<-END
		cluster.local {
		  bind $address
		  kubernetes {
		    kubeconfig $KUBECONFIG test
		    ttl 30
		  }
		  cache 30
		}
		. {
		  bind $address
		  template ANY ANY {
		    rcode NXDOMAIN
		  }
		}
	END
	daemon coredns -conf Corefile
}

# Each volume is an empty folder that belongs to root, and is used once.
volumes() {
	cat <<-END
		{"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass",
		 "metadata": {"name": "local", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}},
		 "provisioner": "kubernetes.io/no-provisioner", "allowVolumeExpansion": true,
		 "volumeBindingMode": "WaitForFirstConsumer"}
	END
	for i in {1..80}; do
		mkdir -p "volumes/$i/lost+found"
		cat <<-END
			{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "volume-$i"},
			 "spec": {"storageClassName": "local", "capacity": {"storage": "50Gi"},
			  "accessModes": ["ReadWriteOnce"], "local": {"path": "$KUBE_DIR/volumes/$i"},
			  "nodeAffinity": {"required": {"nodeSelectorTerms": [
			   {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}
		END
	done
}

pushd "$KUBE_DIR" >/dev/null
protect_kernel
mount_private
create_network
start_api_server
start_runtime
start_components
volumes | kubectl create -f - >/dev/null
await kubelet kubectl wait --for=condition=Ready --timeout=0 node/machine
await kube-controller-manager kubectl get serviceaccount default
kubectl taint node machine node.kubernetes.io/not-ready- >/dev/null 2>&1 || true
popd >/dev/null

"$@"
