package kubernetes

import "testing"

// TestReplayThatDiffers follows "A replay that differs" in the guide to a service's upgrades. The
// release "wrong" counts each write twice.
func TestReplayThatDiffers(t *testing.T) {
	o := newOperator(t)
	o.run(`for build in right=1 wrong=2; do
			name=${build%=*}
			go build -C $REPOSITORY -ldflags "-X main.factor=${build#*=}" -o $PWD/$name \
				./test/kubernetes/testdata/counter
			bash $REPOSITORY/test/kubernetes/image.sh localhost/counter:$name \
				/usr/bin/counter=$name /usr/bin/drystone=$(which drystone)
		done`)
	o.set("IMAGE", "localhost/counter:right")
	o.run(o.manual("Install")[0] + smallPods + " --set backup.enabled=true")
	o.connect()
	o.awaitVoters(3)
	const counter = `export COUNTER_TOKEN=$DRYSTONE_TOKEN COUNTER_CA=$DRYSTONE_CA
		export COUNTER_ENDPOINTS=$DRYSTONE_ENDPOINTS
		`
	o.run(counter + `./right add 5; drystone backup store.backup`)
	expectCount := func(want string) {
		t.Helper()
		o.awaitVoters(3)
		if got := o.await(counter + `./right get`); got != want {
			t.Fatalf("the count is %s, want %s", got, want)
		}
	}
	const upgrade = `helm upgrade drystone deploy/chart --reuse-values --set image=localhost/counter:wrong`
	awaitRefusal := func(pods, ready string) {
		t.Helper()
		o.await(`for pod in ` + pods + `; do kubectl logs $pod | grep states_differ; done
			[ "$(kubectl get statefulset drystone -o jsonpath='{.status.readyReplicas}')" = "` + ready + `" ]`)
	}
	upgradeAll := func() {
		t.Helper()
		o.run(upgrade + ` --set replicas=0
			kubectl wait --for=delete pod --selector app.kubernetes.io/name=drystone --timeout=5m
			helm upgrade drystone deploy/chart --reuse-values --set replicas=3`)
		awaitRefusal("drystone-0 drystone-1 drystone-2", "")
	}

	// A rolling update ends at its first pod.
	o.run(upgrade)
	awaitRefusal("drystone-2", "2")
	o.run(`helm rollback drystone --wait`)
	expectCount("5")

	upgradeAll()
	o.run(`helm rollback drystone 1 --wait`)
	expectCount("5")

	upgradeAll()
	o.run(o.manual("Restore")[0])
	expectCount("5")

	o.run(counter + `./right add 1`) // the release "wrong" adds 2
	o.run(`helm upgrade drystone deploy/chart --reuse-values --set replicas=0
		kubectl wait --for=delete pod --selector app.kubernetes.io/name=drystone --timeout=5m
		helm upgrade drystone deploy/chart --reuse-values --set image=localhost/counter:right,replicas=3`)
	awaitRefusal("drystone-0 drystone-1 drystone-2", "")
	o.run(counter + `kubectl port-forward pod/drystone-0 12381:12380 &
		./right settings accept-replay --endpoints localhost:12381`)
	expectCount("6")
}
