package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// In the image's environment, the health check finds the port and the TLS files on the node's
// command line, and a node on loopback logs how to open its port.
func TestContainerHealthCheck(t *testing.T) {
	t.Parallel()
	// A name of its own hides the nodes of other tests, as a container would.
	binary := filepath.Join(t.TempDir(), "drystone-"+strconv.Itoa(os.Getpid()))
	if err := os.Symlink(proc.Binary(t), binary); err != nil {
		t.Fatal(err)
	}
	certs, env := proc.NewCerts(t), []string{"DRYSTONE_CONTAINER=true"}
	for _, flags := range [][]string{
		nil,
		{"--certs", certs.Dir},
		{"--certs", certs.Dir, "--client-ca", filepath.Join(proc.NewCerts(t).Dir, "ca.pem")},
	} {
		n := proc.New(t, proc.Options{Nodes: 1, Binary: binary, Env: env, Flags: flags}).Node(1)
		n.Start()
		for start := time.Now(); ; time.Sleep(50 * time.Millisecond) {
			check := exec.Command(binary, "status", "--node")
			check.Env = append(env, "DRYSTONE_ENDPOINTS="+n.URL()+"/a,"+n.URL()+"/b")
			out, err := check.CombinedOutput()
			if err == nil {
				break
			}
			if time.Since(start) > proc.Timeout {
				t.Fatalf("with %v: %s", flags, out)
			}
		}
		n.Stop()
		if log := n.Log(); !strings.Contains(log, "add --http 0.0.0.0:") ||
			strings.Contains(log, "DRYSTONE_CONTAINER") {
			t.Errorf("the log lacks the hint, or warns of the image's variable:\n%s", log)
		}
	}
}
