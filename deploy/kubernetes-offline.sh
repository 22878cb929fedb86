#!/bin/sh
# Runs a drystone command, such as restore or recover, on the volumes of a pod whose cluster is
# stopped. It needs only kubectl. docs/operate/kubernetes.md has the procedures.
#
#	sh kubernetes-offline.sh drystone-0 recover /var/lib/drystone/data
#
# The command runs in a pod of the same name. After a failed restore, that pod stays. The StatefulSet
# then cannot start its own pod, so the other nodes cannot form an empty cluster.
set -eu

refuse() {
	echo "$0: $*" >&2
	exit 2
}

[ $# -ge 2 ] || refuse "name a pod and a command, such as: drystone-0 recover /var/lib/drystone/data"
pod=$1
shift
set=${pod%-*}

field() { kubectl get statefulset "$set" -o jsonpath="$1"; }

replicas=$(field '{.spec.replicas}')
[ "$replicas" = 0 ] || refuse "$set still runs, so nothing was done. First set its replicas to 0."
kubectl wait --for=delete pod --selector "app.kubernetes.io/name=$set" --timeout=5m >&2
kubectl delete pod "$pod" --ignore-not-found >&2

# A claim that was deleted is created anew, as the StatefulSet would create it.
volumes=
for volume in $(field '{.spec.volumeClaimTemplates[*].metadata.name}'); do
	claim=$volume-$pod
	volumes="$volumes${volumes:+,}"'{"name":"'$volume'","persistentVolumeClaim":{"claimName":"'$claim'"}}'
	[ -n "$(kubectl get pvc "$claim" --ignore-not-found -o name)" ] || kubectl create -f - >&2 <<-END
		{"apiVersion": "v1", "kind": "PersistentVolumeClaim",
		 "metadata": {"name": "$claim", "labels": {"app.kubernetes.io/name": "$set"}},
		 "spec": $(field "{.spec.volumeClaimTemplates[?(@.metadata.name=='$volume')].spec}")}
	END
done

# The image has no shell, so the pod waits in a command that reads its standard input.
changes='{"spec": {"volumes": ['$volumes'], "terminationGracePeriodSeconds": 1, "containers": [
	{"name": "drystone", "args": ["inspect", "-"], "stdin": true,
	 "livenessProbe": null, "readinessProbe": null}]}}'
kubectl patch --local -f - --patch "$changes" -o json <<-END | kubectl create -f - >&2
	{"apiVersion": "v1", "kind": "Pod",
	 "metadata": {"name": "$pod", "labels": {"drystone/offline": "true"}},
	 "spec": $(field '{.spec.template.spec}')}
END
kubectl wait --for=condition=Ready "pod/$pod" --timeout=5m >&2

input=
case " $* " in *" - "*) input=--stdin ;; esac
status=0
kubectl exec $input "$pod" --container drystone -- drystone "$@" || status=$?

if [ $status != 0 ] && [ "$1" = restore ]; then
	echo "$0: the restore has failed. The cluster cannot start until a restore succeeds," \
		"or until you give up with: kubectl delete pod $pod" >&2
else
	kubectl delete pod "$pod" >&2
fi
exit $status
