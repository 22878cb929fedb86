package kubernetes

import "testing"

func TestResize(t *testing.T) {
	o := newOperator(t)
	o.install("")
	steps := o.manual("Grow and shrink")
	grow, shrink := steps[0], steps[1]
	const printFounders = `kubectl get pods drystone-{0,1,2} -o jsonpath='{..uid}'`
	founders := o.run(printFounders)
	l := o.startLoad()

	o.run(grow)
	o.awaitVoters(5)
	o.expectRefusal(`helm upgrade drystone deploy/chart --reuse-values --set replicas=3`,
		"drystone member remove drystone-3")
	o.run(shrink)
	o.awaitVoters(3)
	o.run(grow)
	o.awaitVoters(5)
	l.expectNoOutage("grow, shrink and grow")
	if o.run(printFounders) != founders {
		t.Error("a founder has restarted")
	}

	// Only a pod that is not a founder survives.
	l = o.startLoad()
	l.stop()
	o.awaitUpToDate("drystone-4")
	recovery := o.manual("Recover from a lost majority")
	o.recoverFrom(recovery, "drystone-4", `data-drystone-{0,1,2,3}`, `'replicas=5,founders={0,1,4}'`)
	o.awaitVoters(5)
	o.run(`helm upgrade drystone deploy/chart --reuse-values --set 'founders={0,1,2}' --wait`)
	o.awaitVoters(5)
	l.expectNoLoss("recovery from the fifth pod")
}

func TestVolumes(t *testing.T) {
	o := newOperator(t)
	o.install("")
	o.awaitVoters(3)
	replace := o.manual("Replace a pod's volume")[0]
	l := o.startLoad()
	o.run(replace)
	o.awaitVoters(3)

	// The steps also work for a pod that already runs with an empty volume.
	o.run(`kubectl delete pvc data-drystone-2 --wait=false; kubectl delete pod drystone-2`)
	o.await(`drystone status > status || true; grep quarantined status`)
	o.run(replace)
	o.awaitVoters(3)
	l.expectNoOutage("replace a volume twice")

	l = o.startLoad()
	o.expectRefusal(`helm upgrade drystone deploy/chart --reuse-values --set backup.enabled=true`,
		"Add the backup's volume")
	o.run(o.manual("Add the backup's volume")[0])
	o.awaitVoters(3)
	o.run(`for i in 0 1 2; do kubectl get pod drystone-$i -o yaml | grep backup-drystone-$i; done`)
	l.expectNoOutage("add the backup's volume")
}

// The volumes here are folders, so only the claims grow.
func TestEnlarge(t *testing.T) {
	o := newOperator(t)
	o.install("")
	o.awaitVoters(3)
	l := o.startLoad()
	o.run(`helm upgrade drystone deploy/chart --reuse-values --set storage.size=10240Mi`)
	o.expectRefusal(`helm upgrade drystone deploy/chart --reuse-values --set storage.size=20Gi`,
		"Enlarge the volumes")
	o.run(o.manual("Enlarge the volumes")[0])
	o.awaitVoters(3)
	sizes := o.run(`kubectl get statefulset,pvc -o jsonpath='{..requests.storage}'`)
	if sizes != "20Gi 20Gi 20Gi 20Gi" {
		t.Errorf("the StatefulSet and its claims request %s", sizes)
	}
	l.expectNoOutage("enlarge the volumes")
}

// With --client-ca, a pod is ready only while its node is.
func TestClientCA(t *testing.T) {
	o := newOperator(t)
	o.run(o.manual("Install")[0] + smallPods +
		" --set 'extraArgs={--client-ca=/etc/drystone/certs/ca.pem}'")
	o.run(`kubectl delete pvc data-drystone-2 --wait=false; kubectl delete pod drystone-2`)
	o.await(`kubectl get events > events; grep 'Readiness probe failed.*is damaged' events`)
	o.run(`kubectl wait --for=condition=Ready=false pod/drystone-2
		kubectl wait --for=condition=Ready pod/drystone-0 pod/drystone-1`)
}
