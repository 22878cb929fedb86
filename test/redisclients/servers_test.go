// Package redisclients tests the Redis protocol with real clients, and against a real redis-server.
// It is a module of its own, so that drystone does not depend on them.
package redisclients

import (
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/proof/respclient"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && filepath.Base(os.Args[1]) == goRedisProgram {
		runGoRedisProgram(os.Args[2])
	}
	status := proc.Main(m)
	os.RemoveAll(installed)
	os.Exit(status)
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// target is a node, and what a client needs to use it.
type target struct {
	address, host, port string
	token, ca           string // "" without TLS
	tls                 *tls.Config
}

// startNodes starts a cluster, with TLS and tokens if it is secure.
func startNodes(t *testing.T, secure bool) []target {
	_, all := startCluster(t, secure)
	return all
}

// startCluster is startNodes with flags for the nodes, and returns their processes too.
func startCluster(t *testing.T, secure bool, flags ...string) (c *proc.Cluster, all []target) {
	var access target
	if o := (proc.Options{RESP: true, Flags: flags}); secure {
		certs := proc.NewCerts(t)
		access = target{token: certs.Token, ca: filepath.Join(certs.Dir, "ca.pem"), tls: certs.TLS}
		c = proc.StartSecure(t, o, certs)
	} else {
		c = proc.Start(t, o)
	}
	for _, n := range c.Nodes {
		n.WaitStatus("the cluster version", func(s api.Status) bool {
			return s.ClusterVersion == api.ClusterVersion
		})
		access.address = n.RESP
		access.host, access.port, _ = net.SplitHostPort(n.RESP)
		all = append(all, access)
	}
	return c, all
}

// startRedis starts a redis-server, and returns its address.
func startRedis(t testing.TB) string {
	slow.Needs(t, "redis-server")
	port := proc.FreePorts(t, 1)[0]
	server := exec.CommandContext(t.Context(), "redis-server", "--bind", "127.0.0.1",
		"--port", fmt.Sprint(port), "--save", "", "--dir", t.TempDir())
	server.Env = append(os.Environ(), "LC_ALL=C") // Lua compares strings by the locale
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Wait() })
	for end, again := time.Now().Add(proc.Timeout), time.Tick(10*time.Millisecond); ; <-again {
		conn, err := respclient.Dial(proc.Loopback(port), proc.Timeout)
		if err == nil {
			conn.Close()
			return proc.Loopback(port)
		} else if time.Now().After(end) {
			t.Fatal(err)
		}
	}
}
