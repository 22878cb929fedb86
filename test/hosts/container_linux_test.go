package hosts

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestContainerLine runs the manual's trial cluster, and uses it through the published ports.
func TestContainerLine(t *testing.T) {
	e := newEngine(t)
	e.start(containerSteps(t, "docker run --rm --name drystone"))
	e.await("cat background.log", "3 nodes up")
	e.await("cat background.log", "warning: --insecure-bind")
	expect(t, "the hosts of the published ports",
		e.run("docker port drystone | sed 's/.*> //; s/:.*//' | sort -u"), "127.0.0.1")
	expect(t, "the peer ports", e.run("nsenter -n -t $(docker inspect -f {{.State.Pid}} drystone) "+
		`ss -Hltn | grep -o '[^ ]*2379\b' | sort | xargs`),
		"127.0.0.1:12379 127.0.0.1:22379 127.0.0.1:32379")

	// The page goes on at the members' advertised addresses when its own node is down.
	for _, node := range []string{"127.0.0.1:12380", "127.0.0.1:22380", "127.0.0.1:32380"} {
		e.await("curl -fsS -H 'Accept: text/html' "+node, "<title>")
		e.await("curl -fsS 127.0.0.1:12380/v1/members", `"`+node+`"`)
		e.await("curl -fsSi -H 'Origin: http://127.0.0.1:12380' "+node+"/v1/faults", "Allow-Origin")
	}

	for _, round := range []struct{ killed, sentinel string }{
		{"1", "22381"}, {"2", "32381"}, {"3", "12381"},
	} {
		e.run("docker exec drystone drystone dev kill " + round.killed)
		e.await("set -- $(redis-cli -p "+round.sentinel+" sentinel get-master-addr-by-name drystone)\n"+
			"test $1 = 127.0.0.1; redis-cli -h $1 -p $2 set killed "+round.killed, "OK")
		e.await("docker healthcheck run drystone", "")
		e.run("docker exec drystone drystone dev start " + round.killed)
	}
	e.await("docker exec drystone drystone kv get killed", "3")
	e.run("docker stop -t 120 drystone")
	e.await("cat background.log", "stopping all nodes")
}

// TestContainerDefaults runs the image without flags, on a read-only root, and restarts it.
func TestContainerDefaults(t *testing.T) {
	e := newEngine(t)
	for _, command := range []string{"", "dev"} {
		e.run("docker run -d --name c --read-only -p 127.0.0.1:12380:12380 " +
			"localhost/drystone " + command)
		e.await("docker healthcheck run c", "")
		e.await("docker logs c 2>&1", "listening on loopback only")
		if _, err := e.try("curl -m 5 127.0.0.1:12380/livez"); err == nil {
			t.Errorf("with the command %q, the port is open", command)
		}
		e.await("docker exec c drystone kv put color red", "")
		e.run("docker stop c; docker start c")
		e.await("docker exec c drystone kv get color", "red")
		e.run("docker rm --force --volumes c")
	}
}

// TestContainerCompose follows the manual's section on Compose, against Podman's Docker API.
func TestContainerCompose(t *testing.T) {
	needs(t, "docker-compose")
	e := newEngine(t)
	file := readFile(t, root, "deploy", "compose.yaml")
	must(t, os.WriteFile(filepath.Join(e.dir, "compose.yaml"), []byte(file), 0o644))
	e.run("docker compose config --quiet")
	e.start("podman system service --time 0 $DOCKER_HOST")
	e.await("docker compose ls", "NAME")
	// Podman leaves the schedule of health checks to systemd, which the sandbox does not have.
	e.start("while sleep 2; do podman ps -q | xargs -rn1 podman healthcheck run || true; done")

	e.run(containerSteps(t, "(umask 077; docker compose run"))

	const (
		redis = "REDISCLI_AUTH=$(cat app.token) redis-cli --tls --cacert ca.pem "
		check = "docker compose exec -T -e DRYSTONE_TOKEN=$(cat admin.token) drystone-1 " +
			"drystone status --check"
	)
	e.await(check, "")
	e.await("curl -sS --cacert ca.pem https://127.0.0.1:22380/v1/status", "unauthenticated")
	e.await(redis+"-p 12381 sentinel get-master-addr-by-name drystone", "drystone-")

	e.run("docker compose stop drystone-1")
	e.await(redis+"-p 22381 set color red", "OK")
	e.await("docker healthcheck run drystone-drystone-3-1", "")
	e.run("docker compose stop drystone-2")
	e.await("docker healthcheck run drystone-drystone-3-1 || true", "unhealthy")

	e.run("docker compose down; docker compose up --wait")
	e.await(check, "")
	e.await(redis+"-p 32381 get color", "red")
}

// TestContainerThreeMachines runs the manual's line for the machines a, b and c.
func TestContainerThreeMachines(t *testing.T) {
	a, b, c := newEngine(t), newEngine(t), newEngine(t)
	connect(t, a.sandbox, b.sandbox, c.sandbox)
	token := a.run("docker run --rm -u 0 -v $PWD:/out localhost/drystone cert init /out/first")
	hosts := address(0) + " a\n" + address(1) + " b\n" + address(2) + " c"
	for name, e := range map[string]engine{"a": a, "b": b, "c": c} {
		e.run("hostname " + name + "; echo '" + hosts + "' > hosts; mount --bind hosts /etc/hosts")
		e.run("cp -r '" + a.dir + "/first' certs")
		e.run("IMAGE=localhost/drystone\n" + containerSteps(t, "chgrp -R 65532"))
	}
	for _, e := range []engine{a, b, c} {
		e.await("docker healthcheck run drystone", "")
	}
	a.await("docker exec drystone drystone status --check --endpoints a:12380 --ca /certs/ca.pem "+
		"--token="+token, "3 of 3")
}

// containerSteps returns the commands of the block in deploy.md that begins with first.
func containerSteps(t *testing.T, first string) string {
	t.Helper()
	_, rest, found := strings.Cut(readFile(t, root, "docs/operate/deploy.md"), "```\n$ "+first)
	if !found {
		t.Fatalf("deploy.md has no block that begins with %s", first)
	}
	block, _, _ := strings.Cut(rest, "```")
	return first + strings.ReplaceAll(block, "\n$ ", "\n")
}
