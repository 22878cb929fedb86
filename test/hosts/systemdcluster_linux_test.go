package hosts

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// fleet is the manual's cluster: nodes with TLS on a, b and c, and a worker on a. The operator's
// machine pushes the jobs 1, 2, 3 and so on until checkJobs.
type fleet struct {
	t        *testing.T
	nodes    []*host
	operator *host
}

// producer stops at the first push that fails. The file pushed lists the acknowledged jobs.
const producer = `. ./environment
for ((job = 1; ; job++)); do
	[ ! -e stop ] || exit 0
	drystone push jobs $job --timeout 1m >/dev/null
	echo $job >>pushed
	sleep 0.02
done`

// installFleet installs a package on the nodes, and starts no load. The operator has the new
// package, as the manual advises.
func installFleet(t *testing.T, deb string) *fleet {
	t.Helper()
	a, b, c, operator := newHost(t, "a"), newHost(t, "b"), newHost(t, "c"), newHost(t, "operator")
	f := &fleet{t: t, nodes: []*host{a, b, c}, operator: operator}
	connect(t, a.box, b.box, c.box, operator.box)
	f.writeHostsFile(operator)
	operator.run("apt install " + operator.upload(newPackage(t)))
	operator.run(manualBlock(t, "cluster.md", "drystone cert init"))
	operator.run("drystone token add worker --role write --tokens certs/tokens >worker.token")
	exports, _, _ := strings.Cut(manualBlock(t, "cluster.md", "export DRYSTONE_ENDPOINTS"), "\n")
	operator.write("/root/environment", exports)

	for _, h := range f.nodes { // the first two start without a cluster
		f.writeHostsFile(h)
		h.upload(deb)
		h.upload(operator.path("/root/certs"))
		h.follow("apt install", manualBlock(t, "deploy.md", "cluster = "))
	}
	f.awaitHealthy()
	return f
}

// newFleet is installFleet with a running worker and producer.
func newFleet(t *testing.T, deb string) *fleet {
	t.Helper()
	f := installFleet(t, deb)
	token := f.operator.run("cat worker.token")
	environment := manualBlock(t, "deploy.md", "DRYSTONE_ENDPOINTS=")
	f.nodes[0].startWorker(strings.Replace(environment, "=TOKEN", "="+token, 1), `
		[ ! -r /etc/drystone/certs/ca.key ] || echo "a job can read the key of the CA" >>runs
		echo "$(cat)" >>runs`)
	f.operator.write("/root/producer", producer)
	f.operator.run("touch pushed; systemd-run --unit=producer --same-dir bash -e producer")
	f.awaitProgress()
	return f
}

// writeHostsFile resolves a machine's own name to loopback, as Debian's installer does.
func (f *fleet) writeHostsFile(h *host) {
	text := "127.0.0.1 localhost\n127.0.1.1 " + h.name + "\n"
	for i, other := range f.nodes {
		if other != h {
			text += address(i) + " " + other.name + "\n"
		}
	}
	h.write("/etc/hosts", text)
}

func (f *fleet) awaitHealthy() {
	f.t.Helper()
	f.operator.await(". ./environment; drystone status --check")
}

// awaitProgress waits until the worker has run a job that is not pushed yet.
func (f *fleet) awaitProgress() {
	f.t.Helper()
	pushed, err := strconv.Atoi(f.operator.run("wc -l <pushed"))
	must(f.t, err)
	eventually(f.t, "the worker runs new jobs", func() error {
		f.operator.run("systemctl status producer")
		_, err := f.nodes[0].try(fmt.Sprintf("grep -x %d /var/lib/drystone-worker/runs", pushed+20))
		return err
	})
}

// runOnAll runs a script on each node, without waiting for the cluster.
func (f *fleet) runOnAll(script string) {
	f.t.Helper()
	for _, h := range f.nodes {
		h.run(script)
	}
}

// roll runs a script on one node at a time, and checks the cluster after each.
func (f *fleet) roll(script string) {
	f.t.Helper()
	for _, h := range f.nodes {
		h.run(script)
		f.awaitHealthy()
		f.awaitProgress()
	}
}

// expectRelease checks that each node runs the binary of a package, at a cluster version.
func (f *fleet) expectRelease(deb string, clusterVersion int) {
	f.t.Helper()
	for _, h := range f.nodes {
		h.run(fmt.Sprintf("dpkg-deb --fsys-tarfile %s | tar -xO ./usr/bin/drystone | cmp - /proc/%s/exe",
			filepath.Base(deb), h.property("MainPID")))
		expect(f.t, "the unit's type on "+h.name, h.property("Type"), "notify")
		expect(f.t, "automatic restarts on "+h.name, h.property("NRestarts"), "0")
	}
	f.operator.await(fmt.Sprintf(`. ./environment
		drystone status --json | grep -E '"cluster_version": ?%d\b'`, clusterVersion))
	f.t.Logf("all nodes run %s, at cluster version %d", filepath.Base(deb), clusterVersion)
}

// checkJobs ends the load, and checks that no push has failed and that each job has run once.
func (f *fleet) checkJobs() {
	f.t.Helper()
	f.operator.run("systemctl status producer; touch stop")
	f.operator.await("! systemctl is-active producer")
	f.operator.await(". ./environment; drystone queues | grep -E '^jobs +0 +0 +0 +0'")
	worker := f.nodes[0]
	worker.upload(f.operator.path("/root/pushed"))
	worker.run("sort -n /var/lib/drystone-worker/runs | diff pushed -")
	f.t.Logf("%s jobs were pushed, and each ran once", worker.run("wc -l <pushed"))
}

// TestSystemdReboot reboots each machine under load, and then all of them together.
func TestSystemdReboot(t *testing.T) {
	needs(t, "systemd-nspawn", "pgrep")
	f := newFleet(t, newPackage(t))
	unnamed := f.nodes[1]
	unnamed.write("/etc/hostname", "localhost\n") // as before DHCP has answered
	for _, h := range f.nodes {
		h.shutDown()
		h.boot()
		f.awaitHealthy()
		f.awaitProgress()
	}
	unnamed.await("journalctl -u drystone -p warning | grep 'keeps the ID 2'")
	f.checkJobs()

	f.operator.run(". ./environment; drystone kv put color red")
	for _, h := range f.nodes {
		h.shutDown()
	}
	for _, h := range f.nodes { // the first starts without a majority
		h.boot()
		expect(t, "the unit after the boot of "+h.name, h.property("ActiveState"), "active")
	}
	f.awaitHealthy()
	expect(t, "the key", f.operator.run(". ./environment; drystone kv get color"), "red")
}

// TestSystemdUpgrade upgrades the package under load, rolls it back, and upgrades it for good.
func TestSystemdUpgrade(t *testing.T) {
	needs(t, "systemd-nspawn", "pgrep")
	older, newer := oldPackage(t), newPackage(t)
	f := newFleet(t, older)
	for _, h := range f.nodes {
		h.upload(newer)
	}
	variables := fmt.Sprintf("OLD=%s NEW=%s\n", filepath.Base(older), filepath.Base(newer))
	upgrade := variables + manualBlock(t, "deploy.md", "dpkg --install --force-confold $NEW")
	rollBack := variables + manualBlock(t, "deploy.md", "dpkg --install --force-confold $OLD")
	finish := manualBlock(t, "deploy.md", "sed -i '/^hold-upgrades/d'")

	f.expectRelease(older, api.MinClusterVersion)
	f.operator.run(". ./environment; drystone backup before.backup")
	f.roll(upgrade)
	f.expectRelease(newer, api.MinClusterVersion)
	f.roll(rollBack)
	f.expectRelease(older, api.MinClusterVersion)

	f.roll(upgrade)
	f.nodes[0].run("systemctl restart drystone-worker")
	f.roll(finish)
	f.expectRelease(newer, api.ClusterVersion)
	f.checkJobs()
}

// TestSystemdUpgradeOlderCluster upgrades the data directories of 0.14 with all nodes stopped. The
// nodes begin with the previous package, whose hold keeps the version of those directories.
func TestSystemdUpgradeOlderCluster(t *testing.T) {
	needs(t, "systemd-nspawn", "pgrep")
	older, newer := oldPackage(t), newPackage(t)
	f := installFleet(t, older)
	recorded := t.TempDir()
	proc.ReleasedData(t, proc.Release14, "native", recorded)
	signal := manualBlock(t, "deploy.md", "systemctl stop --no-block")
	f.runOnAll(signal)
	f.runOnAll("systemctl stop drystone")
	for i, h := range f.nodes {
		h.upload(newer)
		h.run("data=" + h.upload(filepath.Join(recorded, fmt.Sprint("node-", i+1))) + `
			rm -r /var/lib/drystone
			mv $data /var/lib/drystone
			chown -R drystone: /var/lib/drystone
			echo 'hold-upgrades = true' >>/etc/drystone/drystone.toml
			systemctl start drystone`)
	}
	f.awaitHealthy()
	f.expectRelease(older, 15)
	const listJobs = ". ./environment; drystone stack items jobs"
	jobs := f.operator.run(listJobs)

	f.runOnAll(signal)
	f.runOnAll("NEW=" + filepath.Base(newer) + "\n" +
		manualBlock(t, "deploy.md", "systemctl stop drystone\ndpkg"))
	f.awaitHealthy()
	f.expectRelease(newer, api.ClusterVersion)
	expect(t, "the jobs", f.operator.run(listJobs), jobs)
}
