package kubernetes

import (
	"regexp"
	"strings"
	"testing"
)

func TestRestore(t *testing.T) {
	o := newOperator(t)
	o.install("--set backup.enabled=true")
	l := o.startLoad()
	forgetLater := l.mark()
	o.run(`drystone backup good.backup; head -c 100 good.backup > store.backup`)
	l.awaitProgress()
	l.stop()
	forgetLater()

	// After a failed restore nothing starts, even if all volumes are empty and Helm is bypassed.
	restore := o.manual("Restore")[0]
	o.expectRefusal(restore, "The restore into drystone-0 has not succeeded")
	o.run(`kubectl get pvc data-drystone-1 data-drystone-2
		kubectl delete pvc data-drystone-1 data-drystone-2
		kubectl patch statefulset drystone --field-manager=helm -p '{"spec": {"replicas": 3}}'`)
	o.expectRefusal(`kubectl wait --timeout=1m --for=jsonpath='{.status.readyReplicas}'=1 sts/drystone`,
		"timed out")
	o.run(`kubectl patch statefulset drystone --field-manager=helm -p '{"spec": {"replicas": 0}}'
		cp good.backup store.backup`)
	o.run(restore[strings.Index(restore, "sh deploy/"):] + " --force-conflicts") // with the patches
	o.awaitVoters(3)
	l.expectNoLoss("restore")

	l = o.startLoad()
	forgetLater = l.mark()
	o.run(`drystone kv put color red; drystone kv delete color`)
	rewind := o.manual("Restore to a moment")
	mistake := o.await(rewind[0] + ` | awk '/deleteKey color/ { print $1 }' | grep .`)
	o.set("MOMENT", mistake)
	l.stop()
	forgetLater()
	o.run(rewind[0] + rewind[1])
	o.awaitVoters(3)
	o.run(`drystone kv get color | grep -x red`)
	l.expectNoLoss("restore to a moment")
}

func TestRecovery(t *testing.T) {
	o := newOperator(t)
	o.install("")

	// An operator who gives up a restore gets the old data back.
	l := o.startLoad()
	l.stop()
	o.run(`echo junk > store.backup`)
	o.expectRefusal(o.manual("Restore")[0], "has not succeeded")
	o.run(`kubectl delete pod drystone-0
		helm upgrade drystone deploy/chart --reuse-values --set replicas=3`)
	o.await(`drystone member replace drystone-0`)
	o.awaitVoters(3)
	l.expectNoLoss("an abandoned restore")

	l = o.startLoad()
	l.stop()
	o.awaitUpToDate("drystone-1")
	o.run(`kubectl delete pvc data-drystone-0 data-drystone-2 --wait=false
		kubectl delete pod drystone-0 drystone-2 --grace-period=1`)
	o.recoverFrom(o.manual("Recover from a lost majority"), "drystone-1",
		"data-drystone-0 data-drystone-2", "replicas=3")
	o.awaitVoters(3)
	l.expectNoLoss("recovery")
}

// awaitUpToDate makes a linearizable read at a pod, which then has all acknowledged writes.
func (o *operator) awaitUpToDate(pod string) {
	o.t.Helper()
	o.await(`curl -sSf --cacert ca.pem -H "Authorization: Bearer $DRYSTONE_TOKEN" \
		https://` + pod + `.drystone-peers.$NAMESPACE.svc:12380/v1/kv`)
}

// recoverFrom takes the manual's steps with a survivor, the other pods' claims, and the values that
// start the cluster.
func (o *operator) recoverFrom(steps []string, survivor, claims, values string) {
	o.t.Helper()
	adapt := strings.NewReplacer("drystone-1", survivor, "data-drystone-0 data-drystone-2", claims,
		"replicas=3", values)
	out := o.run(adapt.Replace(steps[0]))
	id := regexp.MustCompile(`--confirm (\w+)`).FindStringSubmatch(out)
	if id == nil {
		o.t.Fatalf("no cluster ID in:\n%s", out)
	}
	o.set("CLUSTER", id[1])
	o.run(adapt.Replace(steps[1]))
}
