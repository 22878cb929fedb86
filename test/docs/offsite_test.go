package docs

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// offsite matches the last section of the backup page, which only TestOffsiteBackup follows.
var offsite = regexp.MustCompile(`(?s)\n## Off the machine\n.*`)

// TestOffsiteBackup runs the page's commands against `rclone serve s3`, while a client writes.
//
// The upload has these flags:
//
//   - --local-no-check-updated lets rclone upload the newest log file while it still grows.
//   - --ignore-checksum keeps rclone from deleting a remote file when the local file disappears
//     during the upload. The files have their own checksums, which restore verifies.
//   - The others send the files in order, so that an interrupted run leaves a usable backup.
func TestOffsiteBackup(t *testing.T) {
	slow.Needs(t, "rclone", "curl")
	if exec.Command("rclone", "serve", "s3", "--auth-key=a,b", "--help").Run() != nil {
		slow.Lacks(t, "rclone") // one that can serve S3
	}
	t.Parallel()
	page, err := os.ReadFile(filepath.Join(root, "docs/operate/backup.md"))
	must(t, err)
	steps := readSteps(t, string(offsite.Find(page)))
	configure, upload, prune, restore := steps[0], steps[1], steps[2], steps[3:]

	home := t.TempDir()
	flags := []string{"--backup-to", home + "/backups"}
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: flags}).Node(1)
	cluster := n.WaitStatus("its ID", func(s api.Status) bool { return s.ClusterID != "" }).ClusterID
	acknowledged, stopWrites := keepPushing(t, n)
	s := openStorage(t, home, cluster+"-1")
	// awaitBackup returns a number of pushes that the local subfolder has.
	awaitBackup := func() uint64 {
		count, marker := acknowledged.Load(), rand.Text()
		s.await(fmt.Sprintf("./drystone kv put %s 1 --endpoints %s && grep -q %[1]s backups/$name/log-*",
			marker, n.HTTP))
		return count
	}
	s.follow(configure)

	awaitBackup()
	s.during(upload, func() { // the files vanish that rclone has listed
		s.await("rm backups/$name/*")
		awaitBackup()
	})
	copied := awaitBackup()
	s.during(upload, func() { awaitBackup() }) // the log file grows

	// Old files are deleted only while there is a recent full backup.
	s.await("touch -d '40 days ago' s3/drystone/$name/old")
	s.follow(prune)
	s.await("test ! -e s3/drystone/$name/old")

	stopWrites()
	n.Kill()
	s.during(upload, func() { s.await("rm backups/*/*") }) // while it replaces the remote log file
	s.await("touch -d '40 days ago' s3/drystone/$name/*")
	s.restart()
	const list = "cksum s3/drystone/*/*"
	before, _ := s.do(list)
	for _, loss := range []string{"rmdir backups/*", "rmdir backups"} {
		s.await(loss)
		s.do(upload.typed)
		s.do(prune.typed)
		if after, _ := s.do(list); after != before {
			t.Fatalf("after %s, the bucket has\n%s\nand had\n%s", loss, after, before)
		}
	}

	for _, step := range restore {
		s.follow(step)
	}
	n.Start("--dir", home+"/recovered")
	n.WaitReady()
	out, _ := s.do("./drystone size jobs --endpoints " + n.HTTP)
	if size, _ := strconv.ParseUint(strings.TrimSpace(out), 10, 64); copied == 0 || size < copied {
		t.Errorf("%d pushes were copied, and the restored stack has %s", copied, out)
	}
}

// keepPushing pushes onto the stack jobs until stop is called, or the test ends.
func keepPushing(t *testing.T, n *proc.Node) (acknowledged *atomic.Uint64, stop func()) {
	cl, err := client.New(client.Options{Endpoints: []string{n.URL()}})
	must(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	acknowledged = new(atomic.Uint64)
	var writer sync.WaitGroup
	writer.Go(func() {
		defer cl.Close()
		for pace := time.Tick(10 * time.Millisecond); ctx.Err() == nil; <-pace {
			if _, err := cl.Push(ctx, "jobs", [][]byte{[]byte("job")}, client.PushOptions{}); err == nil {
				acknowledged.Add(1)
			}
		}
	})
	t.Cleanup(writer.Wait)
	return acknowledged, func() { cancel(); writer.Wait() }
}

// storage is a terminal with an S3 server on loopback, behind a proxy that can pause an upload.
type storage struct {
	*terminal
	address string
	armed   atomic.Bool
	gate    chan struct{} // ends the pause
}

func openStorage(t *testing.T, home, subfolder string) *storage {
	s := &storage{address: proc.Loopback(proc.FreePorts(t, 1)[0]), gate: make(chan struct{}, 1)}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.address})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && s.armed.CompareAndSwap(true, false) {
			select {
			case <-s.gate:
			case <-t.Context().Done():
			}
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	must(t, os.Symlink(proc.Binary(t), filepath.Join(home, "drystone")))
	must(t, os.Mkdir(filepath.Join(home, "s3"), 0o700))
	// rclone gets nothing else of the environment, so it knows no other storage or keys.
	s.terminal = openTerminal(t, home, []string{"PATH=" + os.Getenv("PATH"), "HOME=" + home,
		"AWS_EC2_METADATA_DISABLED=true", "S3_URL=" + proxy.URL, "S3_KEY=key", "S3_SECRET=secret",
		"name=" + subfolder})
	s.restart()
	return s
}

// restart starts the server anew, so that it takes the times of its objects from their files.
func (s *storage) restart() {
	s.do(`test -z "$server" || { kill $server; wait $server; }`)
	s.do("rclone serve s3 s3 --auth-key key,secret --dir-cache-time 0 --addr " + s.address +
		" >s3.log 2>&1 & server=$!")
	s.await("curl -s http://" + s.address)
}

// await repeats a command until it succeeds.
func (s *storage) await(command string) {
	s.t.Helper()
	for until := time.Now().Add(waitTimeout); ; time.Sleep(100 * time.Millisecond) {
		if out, status := s.do(command); status == 0 {
			return
		} else if time.Now().After(until) {
			s.t.Fatalf("%s: %s", command, out)
		}
	}
}

// during runs an upload, which must succeed, and calls change while its first write is paused.
func (s *storage) during(upload step, change func()) {
	s.t.Helper()
	s.armed.Store(true)
	s.do(fmt.Sprintf("{ %s } >upload.log 2>&1 &", upload.typed))
	for until := time.Now().Add(waitTimeout); s.armed.Load() && time.Now().Before(until); {
		time.Sleep(20 * time.Millisecond)
	}
	change()
	s.gate <- struct{}{}
	_, status := s.do("wait $!")
	out, _ := s.do("cat upload.log")
	if s.t.Log(out); status != 0 || s.armed.Load() {
		s.t.Fatalf("the upload has written nothing, or failed: exit status %d", status)
	}
}
