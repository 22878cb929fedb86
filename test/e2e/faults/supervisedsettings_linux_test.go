package faults

import (
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// A job has the worker's token if the caller's variable names another node of the same cluster.
func TestSupervisedSameCluster(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	w.push("job", 1)
	for _, args := range [][]string{{"lock", "l"}, {"work", "jobs", "--until-empty"}} {
		cmd := w.command(t.Context(), append(args, "--endpoints", w.Node(2).HTTP, "--token", "ours",
			"--", "sh", "-c", "echo $DRYSTONE_TOKEN")...)
		cmd.Env = append(cmd.Env, "DRYSTONE_TOKEN=theirs",
			"DRYSTONE_ENDPOINTS="+strings.Replace(w.Node(1).HTTP, "127.0.0.1", "localhost", 1))
		if out, err := cmd.CombinedOutput(); string(out) != "ours\n" {
			t.Errorf("%s: %v: %s", args[0], err, out)
		}
	}
}

// A worker reports its start to systemd unless its settings are refused, also during an outage.
func TestSupervisedReadiness(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	node := proc.StartSecure(t, proc.Options{Nodes: 1}, certs).Node(1)
	command := func(ctx context.Context, args ...string) *exec.Cmd {
		cmd := exec.CommandContext(ctx, proc.Binary(t), args...)
		cmd.Env = append(os.Environ(), "DRYSTONE_ENDPOINTS="+node.URL(), "DRYSTONE_TOKEN="+certs.Token,
			"DRYSTONE_CA="+filepath.Join(certs.Dir, "ca.pem"))
		return cmd
	}
	if out, err := command(t.Context(), "push", "jobs", "job").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	outage := "DRYSTONE_ENDPOINTS=" + proc.Loopback(proc.FreePorts(t, 1)[0])
	for name, c := range map[string]struct{ setting, message, output string }{
		"good":        {"A=b", "READY=1", "socket=\n"},
		"outage":      {outage, "READY=1", ""},
		"bad port":    {"DRYSTONE_ENDPOINTS=127.0.0.1:65536", "none", "the port must be"},
		"missing CA":  {"DRYSTONE_CA=missing.pem", "none", "missing.pem"},
		"other CA":    {"DRYSTONE_CA=" + proc.NewCerts(t).Dir + "/ca.pem", "none", "untrusted"},
		"wrong token": {"DRYSTONE_TOKEN=wrong", "none", "token"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			socket, err := net.ListenPacket("unixgram", "@"+client.NewKey())
			if err != nil {
				t.Fatal(err)
			}
			defer socket.Close()
			ctx, cancel := context.WithTimeout(t.Context(), proc.Timeout)
			defer cancel()
			received := make(chan string, 1)
			go func() {
				buffer := make([]byte, 100)
				n, _, _ := socket.ReadFrom(buffer)
				received <- string(buffer[:max(n, 0)])
				if c.setting == outage {
					cancel()
				}
			}()
			worker := command(ctx, "work", "jobs", "--until-empty", "--", "sh", "-c",
				"echo socket=$NOTIFY_SOCKET")
			worker.Env = append(worker.Env, c.setting, "NOTIFY_SOCKET="+socket.LocalAddr().String())
			began := time.Now()
			out, _ := worker.CombinedOutput()
			mayHaveTimedOut := time.Since(began) >= 3*time.Second // then it reports its start anyway
			socket.WriteTo([]byte("none"), socket.LocalAddr())    // ends the read
			message := <-received
			if message != c.message && (message == "none" || !mayHaveTimedOut) ||
				!strings.Contains(string(out), c.output) {
				t.Errorf("systemd got %q, and the output is %s", message, out)
			}
		})
	}
}
