package kubernetes

import (
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

func (o *operator) expectImage(image string) {
	o.t.Helper()
	o.awaitVoters(3)
	got := o.run(`kubectl get pods -o jsonpath='{range .items[*]}{.spec.containers[0].image}{"\n"}{end}' |
		sort -u`)
	if got != image {
		o.t.Fatalf("the pods run %s, want %s", got, image)
	}
}

func TestUpgrade(t *testing.T) {
	o := newOperator(t)
	steps := o.manual("Upgrade")
	o.upgradeFrom(proc.Release14, releasedImage, 15, steps[0], steps[2])
}

func TestUpgrade07(t *testing.T) {
	o := newOperator(t)
	const notes = "docs/operate/older-releases.md"
	steps := o.commandsOf(notes, "Upgrade from 0.7 or older on Kubernetes")
	o.upgradeFrom(proc.Release07, image07, 8, steps[0], steps[1])
}

// upgradeFrom installs a release with its chart, upgrades it, rolls it back, and upgrades it for
// good. upgrade and finish are the manual's commands for that release.
func (o *operator) upgradeFrom(release, image string, version int, upgrade, finish string) {
	o.set("IMAGE", image)
	o.set("NEW_IMAGE", currentImage)
	proc.ReleasedData(o.t, release, "deploy", o.path("released"))
	o.run(`helm install drystone released/deploy/chart --set image=$IMAGE,redis.enabled=true --wait` +
		smallPods)
	o.connect()
	o.awaitVoters(3)
	o.awaitClusterVersion(version)
	rollback := o.manual("Upgrade")[1]

	for _, step := range []struct {
		name, script, image string
		version             int
	}{
		{"upgrade", upgrade, currentImage, version},
		{"rollback", rollback, image, version},
		{"upgrade and finish", upgrade + finish, currentImage, api.ClusterVersion},
		{"upgrade of this release", o.manual("Upgrade")[0], currentImage, api.ClusterVersion},
	} {
		l := o.startLoad()
		o.run(step.script)
		o.expectImage(step.image)
		o.awaitClusterVersion(step.version)
		l.expectNoOutage(step.name)
	}
}

// TestDrain evicts the pods as quickly as their disruption budget allows, and then restarts them,
// while the DNS still has their old addresses.
func TestDrain(t *testing.T) {
	o := newOperator(t)
	o.install("")
	o.awaitVoters(3)
	o.awaitClusterVersion(api.ClusterVersion)
	for range 3 {
		l := o.startLoad()
		o.run(`for pod in drystone-0 drystone-1 drystone-2; do
			echo '{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"'$pod'"}}' > eviction
			until kubectl create --raw /api/v1/namespaces/$NAMESPACE/pods/$pod/eviction -f eviction; do
				sleep 0.2
			done
		done`)
		o.await(`kubectl get pods -o jsonpath='{..deletionTimestamp}' > deleted; test ! -s deleted`)
		o.awaitVoters(3)
		l.expectNoOutage("three evictions")

		l = o.startLoad()
		o.run(`kubectl rollout restart statefulset/drystone
			kubectl rollout status statefulset/drystone`)
		o.awaitVoters(3)
		l.expectNoOutage("rollout restart")
	}
}

// TestRestart restarts the pods while drystone-0 is down. Kubernetes then deletes drystone-2 too.
func TestRestart(t *testing.T) {
	o := newOperator(t)
	o.install("")
	o.awaitClusterVersion(api.ClusterVersion)
	l := o.startLoad()

	// The pod cannot start while the folder of its volume is missing.
	o.run(`volume=$(kubectl get pvc data-drystone-0 -o jsonpath='{.spec.volumeName}')
		kubectl get pv $volume -o jsonpath='{.spec.local.path}' > volume
		mv $(cat volume) $(cat volume).away
		kubectl delete pod drystone-0
		kubectl rollout restart statefulset/drystone`)
	o.await(`kubectl logs drystone-2 > log; grep waiting_to_stop log`)
	time.Sleep(time.Minute)
	o.run(`kubectl get pod drystone-0 -o jsonpath='{.status.phase}' | grep -x Pending
		mv $(cat volume).away $(cat volume)
		kubectl delete pod drystone-0`) // which skips the kubelet's backoff
	o.awaitVoters(3)
	l.expectNoOutage("restart with a pod down for a minute")
}

// TestManifest upgrades a cluster from the manifest of release 0.6, and then moves it to Helm.
func TestManifest(t *testing.T) {
	o := newOperator(t)
	o.run(`rm deploy; mkdir deploy
		fit() { sed 's/#- /- /; s/#backup //; s/cpu: 500m/cpu: 10m/; s/memory: 2Gi/memory: 500Mi/
			/^      affinity:/,/^      securityContext:/{/^      securityContext:/!d}' $1; }
		fit $REPOSITORY/test/kubernetes/testdata/kubernetes-0.6.yaml > deploy/kubernetes.yaml
		fit $REPOSITORY/deploy/kubernetes.yaml > new.yaml`)
	o.set("IMAGE", image06)
	o.run(o.manual("Without Helm")[0])
	o.connect()
	o.await(`drystone status --check`)

	l := o.startLoad()
	o.run(`sed 's|localhost/drystone:VERSION|` + currentImage + `\n          imagePullPolicy: Never|' new.yaml |
		kubectl apply -f -`)
	o.expectImage(currentImage)
	o.awaitClusterVersion(api.ClusterVersion)
	l.expectNoOutage("upgrade of the manifest of 0.6")

	l = o.startLoad()
	o.run(`helm install drystone $REPOSITORY/deploy/chart --take-ownership --force-conflicts --wait` +
		` --set existingSecret=drystone-certs,redis.enabled=true,backup.enabled=true` + smallPods)
	o.awaitVoters(3)
	l.expectNoOutage("move to Helm")
}
