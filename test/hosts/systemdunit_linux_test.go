package hosts

import "testing"

// TestSystemdUnits checks what systemd reports about a single node, and how it stops a worker.
func TestSystemdUnits(t *testing.T) {
	needs(t, "systemd-nspawn", "pgrep")
	h := newHost(t, "a")
	h.run("apt install " + h.upload(newPackage(t)))
	expect(t, "the unit after the installation", h.property("ActiveState"), "inactive")
	h.run("systemctl enable --now drystone; cp /etc/drystone/drystone.toml .")
	h.await("drystone kv put color red")

	checkFailedStarts(h)
	checkJournal(h)
	checkShutdown(h)
}

// checkFailedStarts makes each phase of a start fail.
func checkFailedStarts(h *host) {
	set := func(line string) string { return "echo '" + line + "' >>/etc/drystone/drystone.toml" }
	h.run("systemctl stop drystone; cp -a /var/lib/drystone data")
	for _, c := range []struct{ fault, message string }{
		{set(`no-such-setting = 1`), "no-such-setting"},
		{set(`log-level = "verbose"`), "must be debug"},
		{set(`http = "127.0.0.1:80"`), "no permission to listen"},
		{set(`certs = "/etc/missing"`), "/etc/missing"},
		{set(`id = 2`), "belongs to node 1"},
		{"shred --iterations=1 --size=4096 /var/lib/drystone/wal-*-*", "is damaged"},
	} {
		h.run(c.fault)
		if _, err := h.try("systemctl restart drystone"); err == nil {
			h.t.Fatalf("systemctl restart succeeds after: %s", c.fault)
		}
		h.await("journalctl -t drystone -p err | grep '" + c.message + "'")
		h.run(`systemctl stop drystone
			cp drystone.toml /etc/drystone
			rm -r /var/lib/drystone
			cp -a data /var/lib/drystone`)
	}
}

func checkJournal(h *host) {
	h.run(`echo 'backup-to = "/srv"' >>/etc/drystone/drystone.toml; systemctl start drystone`)
	h.await("journalctl -t drystone -p warning..warning | grep 'backup.*fails'")
	h.await("journalctl -t drystone -p info..info | grep listening")

	h.run("cp drystone.toml /etc/drystone; systemctl kill --signal=QUIT drystone")
	h.await("journalctl -t drystone -p err | grep SIGQUIT")
	h.await("drystone kv get color")
}

// checkShutdown shuts the machine down in the middle of a job, which must be acknowledged.
func checkShutdown(h *host) {
	// The job ends 2 s after the shutdown has begun. Without an order, the node has stopped by then.
	h.startWorker("DRYSTONE_ENDPOINTS=127.0.0.1:12380\n", `
		[ "$DRYSTONE_JOB_DELIVERIES" != 1 ] || exit 7
		touch began
		while systemctl is-active --quiet multi-user.target; do sleep 0.2; done
		sleep 2
		echo ran >>runs`)
	h.run("drystone push jobs mail; systemctl disable drystone-worker")
	h.await("journalctl -u drystone-worker -p warning | grep 'status 7'")
	h.await("test -e /var/lib/drystone-worker/began")
	h.shutDown()
	h.boot()
	// This waits for the lease of a job that was not acknowledged, and runs the job again.
	h.run("drystone work jobs --until-empty -- sh -c 'echo again >>/var/lib/drystone-worker/runs'")
	expect(h.t, "the runs of the job", h.run("cat /var/lib/drystone-worker/runs"), "ran")
}

// startWorker installs the worker's unit as the manual does, with a shell script as its job.
func (h *host) startWorker(environment, job string) {
	h.t.Helper()
	h.write("/usr/local/bin/job", "#!/bin/sh\n"+job+"\n")
	h.run("chmod 755 /usr/local/bin/job")
	h.follow("cp /usr/share/doc/drystone/deploy/drystone-worker.service", environment)
}
