package kubernetes

import (
	"strings"
	"testing"
)

const printSecrets = `kubectl get secret drystone-certs drystone-tokens -o jsonpath='{..data}'`

// TestInstall is the only test with the chart's defaults, and with a forwarded port.
func TestInstall(t *testing.T) {
	o := newOperator(t)
	steps := o.manual("Install")
	_, notes, _ := strings.Cut(o.run(steps[0]), "this machine:")
	o.run(steps[1] + "\nfor _ in {1..100}; do drystone status --check; done")
	o.run(notes)

	o.connect()
	o.run(`for name in drystone drystone-peers drystone-0.drystone-peers; do
		for domain in "" .$NAMESPACE .$NAMESPACE.svc .$NAMESPACE.svc.cluster.local; do
			curl -sSf --cacert ca.pem --connect-to ::$name.$NAMESPACE.svc: \
				-H "Authorization: Bearer $DRYSTONE_TOKEN" https://$name$domain:12380/v1/status
		done
	done`)
	// This is the request that the ServiceMonitor describes.
	o.run(`token=$(kubectl get secret drystone-tokens -o jsonpath='{.data.metrics}' | base64 -d)
		ip=$(kubectl get pod drystone-1 -o jsonpath='{.status.podIP}')
		curl -sSf --cacert ca.pem --connect-to ::$ip: https://drystone:12380/metrics \
			-H "Host: $ip:12380" -H "Authorization: Bearer $token" | grep drystone_has_leader`)

	o.run(`helm install other deploy/chart --wait` + smallPods)
	o.awaitVoters(3)
	o.run(`test $(kubectl get pods -l app.kubernetes.io/name=other-drystone -o name | wc -l) = 3
		helm uninstall other`)

	// A token that is added after a revision survives a rollback to it, and an uninstall.
	o.run(`helm upgrade drystone deploy/chart --reuse-values`)
	o.run(o.manual("Add a token")[0])
	secrets := o.run(printSecrets)
	o.run(`helm rollback drystone
		helm upgrade drystone deploy/chart --reuse-values
		helm uninstall drystone --wait
		kubectl wait --for=delete pod -l app.kubernetes.io/name=drystone --timeout=5m`)
	o.run(steps[0])
	if o.run(printSecrets) != secrets {
		t.Error("the Secrets have changed")
	}
	o.expectRefusal(`helm upgrade drystone deploy/chart --set existingSecret=lost`, "no new CA")

	o.await(`drystone stack items jobs | grep hello`)
	o.run(o.manual("Run workers")[0])
	o.await(`drystone size jobs | grep -x 0`)
}

func TestRotation(t *testing.T) {
	o := newOperator(t)
	o.install("")
	steps := o.manual("Rotate the CA")
	l := o.startLoad()
	o.run(o.manual("Add a token")[0] + steps[0] + "\ndeclare -f upload deliver > functions")
	l.expectNoOutage("trust two CAs")

	o.connect()
	l = o.startLoad()
	o.run("source functions" + steps[1])
	l.expectNoOutage("switch the CA")
	o.run(`DRYSTONE_CA=next/ca.pem DRYSTONE_TOKEN=$(cat app.token) drystone push jobs hello`)
}
