package e2e

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/proof/poll"
	"github.com/drystone-store/drystone/internal/proof/proc"
	"github.com/drystone-store/drystone/internal/proof/slow"
	"github.com/drystone-store/drystone/internal/proof/warningtest"
)

func wantExit(t *testing.T, want int, args ...string) string {
	t.Helper()
	out, status := runProgram(t, args...)
	if status != want {
		t.Fatalf("drystone %q exits with %d, not %d:\n%s", args, status, want, out)
	}
	return out
}

// awaitWrite waits until a node's subfolder has a write, such as "push jobs". It returns the
// subfolder, and the fields of the lines of inspect --writes up to that write.
func awaitWrite(t *testing.T, folder string, node uint64, write string) (string, [][]string) {
	t.Helper()
	var found []string
	var out string
	poll.Eventually(t, "the backup of "+write, func() bool {
		if found, _ = filepath.Glob(fmt.Sprintf("%s/*-%d", folder, node)); len(found) == 1 {
			out, _ = runProgram(t, "inspect", found[0], "--writes")
		}
		return strings.Contains(out, " "+write+"\n")
	})
	var lines [][]string
	for line := range strings.Lines(out) {
		lines = append(lines, strings.Fields(line))
		if strings.HasSuffix(line, " "+write+"\n") {
			break
		}
	}
	return found[0], lines
}

// withRestored restores a source into node 1 of a new cluster, and runs check against that.
func withRestored(t *testing.T, o proc.Options, source []string, check func(url string)) {
	t.Helper()
	c := proc.New(t, o)
	wantExit(t, 0, append([]string{"restore", "--dir", c.Node(1).Dir}, source...)...)
	for _, n := range c.Nodes {
		n.Start()
	}
	c.WaitReady()
	check(c.Nodes[len(c.Nodes)-1].URL())
	for _, n := range c.Nodes {
		n.Kill()
	}
}

// dumpStore returns every item, key and decision that backUpStore writes.
func dumpStore(t *testing.T, url string) string {
	dump := fmt.Sprintf("%q", items(t, url, "jobs"))
	for _, path := range []string{"stacks", "kv?limit=1000", "decide/winner"} {
		reply, _ := mustCall(t, "GET", url+"/v1/"+path, "", "")
		dump += reply
	}
	for i := range 20 {
		reply, _ := mustCall(t, "GET", fmt.Sprintf("%s/v1/kv/key-%d", url, i), "", "")
		dump += reply
	}
	return dump
}

func TestBackupStore(t *testing.T) {
	slow.Only(t)
	for _, engine := range []string{"native", "etcd"} {
		t.Run(engine, func(t *testing.T) { backUpStore(t, engine) })
	}
}

// backUpStore deletes a stack, and brings it back from each kind of source.
func backUpStore(t *testing.T, engine string) {
	t.Parallel()
	folder, file := t.TempDir(), filepath.Join(t.TempDir(), "file")
	c := proc.Start(t, proc.Options{Flags: []string{"--engine", engine, "--backup-to", folder}})
	url := c.Node(1).URL()
	var writers sync.WaitGroup
	for i := range 20 { // concurrent writes share entries
		writers.Go(func() {
			for j := range 10 {
				key := fmt.Sprintf("push-%d-%d", i, j)
				for range 2 { // the retry is no write
					mustCall(t, "POST", url+"/v1/stacks/jobs/push", key, `{"values":["`+key+`"]}`)
				}
			}
			key := fmt.Sprintf("key-%d", i)
			mustCall(t, "PUT", url+"/v1/kv/"+key, key, `{"value":"`+key+`"}`)
		})
	}
	writers.Wait()
	c.Node(2).Restart()
	mustCall(t, "POST", url+"/v1/decide/winner", "decide", `{"value":"ann"}`)
	wantExit(t, 0, "backup", file, "--endpoints", c.Followers()[0].HTTP)
	want := dumpStore(t, url)
	mustCall(t, "DELETE", url+"/v1/stacks/jobs", "delete", "")
	mustCall(t, "PUT", url+"/v1/kv/later", "later", `{"value":"1"}`)

	subfolder, lines := awaitWrite(t, folder, 2, "deleteStack jobs")
	if len(lines) != 200+20+1+1 {
		t.Errorf("inspect --writes has %d lines", len(lines))
	}
	mistake := lines[len(lines)-1]
	wantExit(t, 1, "restore", c.Node(2).Dir, "--dir", filepath.Join(t.TempDir(), "in-use"))
	for _, n := range c.Nodes {
		n.Kill()
	}
	for i, source := range [][]string{
		{file}, {subfolder, "--before", mistake[0]}, {subfolder, "--before", mistake[1]},
		{c.Node(2).Dir, "--before", mistake[1]},
	} {
		o := proc.Options{Nodes: []int{3, 1, 1, 1}[i], Flags: []string{"--engine", engine}}
		withRestored(t, o, source, func(url string) {
			if got := dumpStore(t, url); got != want {
				t.Errorf("%q restores\n%s\nand not\n%s", source, got, want)
			}
		})
	}
}

// TestBackupService uses the drystone program for a service, which keeps its operation backup.
// TestBackupUnderLoad takes a backup from a follower while clients write as fast as they can. Each
// client's restored stack has its first values in order, at least those that were acknowledged.
func TestBackupUnderLoad(t *testing.T) {
	slow.Only(t)
	c, file := proc.Start(t, steady()), filepath.Join(t.TempDir(), "file")
	value := func(client int, i int64) string { return fmt.Sprintf("%d-%0500d", client, i) }
	var acknowledged [16]atomic.Int64
	var clients sync.WaitGroup
	done := make(chan struct{})
	stop := sync.OnceFunc(func() { close(done); clients.Wait() })
	defer stop()
	for client := range acknowledged {
		clients.Go(func() {
			url := fmt.Sprintf("%s/v1/stacks/s%d/push", c.Nodes[client%3].URL(), client)
			for count := &acknowledged[client]; !isClosed(done); {
				i := count.Load()
				if status, _, _ := post(url, fmt.Sprint(client, "-", i), value(client, i)); status == 200 {
					count.Add(1)
				}
			}
		})
	}
	var before [len(acknowledged)]int64
	poll.Eventually(t, "100 writes of each client", func() bool {
		for client := range before {
			before[client] = acknowledged[client].Load()
		}
		return slices.Min(before[:]) >= 100
	})
	wantExit(t, 0, "backup", file, "--endpoints", c.Followers()[0].HTTP)
	stop()
	killAll(c)
	withRestored(t, proc.Options{}, []string{file}, func(url string) {
		total := 0
		for client, least := range before {
			got := items(t, url, fmt.Sprint("s", client))
			if total += len(got); int64(len(got)) < least {
				t.Errorf("client %d has %d values, but %d were acknowledged", client, len(got), least)
			}
			for i, v := range got {
				if v != value(client, int64(len(got)-1-i)) {
					t.Fatalf("value %d of client %d is %s", i, client, v)
				}
			}
		}
		t.Logf("%d restored items are equal", total)
	})
}

func TestBackupService(t *testing.T) {
	slow.Only(t)
	home := t.TempDir()
	binary, folder, file := home+"/ledger", home+"/backups", home+"/file"
	build := exec.Command("go", "build", "-o", binary, "./testdata/ledger")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := proc.Start(t, proc.Options{Binary: binary, Flags: []string{"--backup-to", folder}})
	url := c.Node(1).URL()
	for i := range 50 {
		mustCall(t, "POST", url+"/v1/add", fmt.Sprint("add-", i), fmt.Sprintf(`"line %d"`, i))
	}
	want, _ := mustCall(t, "GET", url+"/v1/backup", "", "")
	wantExit(t, 0, "backup", file, "--endpoints", c.Node(3).HTTP)
	mustCall(t, "POST", url+"/v1/wipe", "wipe", "")
	subfolder, lines := awaitWrite(t, folder, 1, "wipe -")
	if len(lines) != 51 || lines[0][2] != "add" || !strings.Contains(want, "line 49") {
		t.Fatalf("the writes are %q, and the state is %s", lines, want)
	}
	for _, source := range [][]string{{file}, {subfolder, "--before", lines[50][0]}} {
		withRestored(t, proc.Options{Binary: binary}, source, func(url string) {
			if got, _ := mustCall(t, "GET", url+"/v1/backup", "", ""); got != want {
				t.Errorf("%q restores %s", source, got)
			}
		})
	}
}

// openJournal opens a drystone.Log whose state is the concatenation of its commands. propose
// returns the state after a command.
func openJournal(t *testing.T, o drystone.Options) (propose func(command string) string) {
	journal, err := drystone.OpenLog(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { journal.Close() })
	go func() {
		var state []byte
		for e := range journal.Committed() {
			switch {
			case e.Restore != nil:
				state, _ = io.ReadAll(e.Restore)
			case e.Save != nil:
				e.Save.Write(state)
			default:
				state = append(state, e.Command...)
				e.Reply(state)
			}
		}
	}()
	return func(command string) string {
		state, err := journal.Propose(t.Context(), []byte(command))
		if err != nil {
			t.Fatal(err)
		}
		return string(state)
	}
}

func TestBackupLog(t *testing.T) {
	t.Parallel()
	home, ports := t.TempDir(), proc.FreePorts(t, 4)
	propose := openJournal(t, drystone.Options{
		Dir: home + "/old", Peer: proc.Loopback(ports[0]), HTTP: proc.Loopback(ports[1]),
		Flags: []string{"--backup-to=" + home + "/backups"},
	})
	propose("a")
	subfolder, lines := awaitWrite(t, home+"/backups", 1, "propose -")
	propose("b")
	wantExit(t, 0, "backup", home+"/file", "--endpoints", proc.Loopback(ports[1]))
	index, _ := strconv.Atoi(lines[0][0])
	wantExit(t, 0, "restore", subfolder, "--dir", home+"/ac", "--before", strconv.Itoa(index+1))
	wantExit(t, 0, "restore", home+"/file", "--dir", home+"/abc")
	for i, want := range []string{"ac", "abc"} {
		o := drystone.Options{Dir: home + "/" + want, Peer: proc.Loopback(ports[2+i])}
		if got := openJournal(t, o)("c"); got != want {
			t.Errorf("the restored state is %q, not %q", got, want)
		}
	}
}

// TestBackupSamples restores backups of format version 1. Never rewrite them.
func TestBackupSamples(t *testing.T) {
	t.Parallel()
	const samples = "testdata/backup-1/"
	for want, source := range map[string][]string{
		"one three two": {samples + "full.backup"},
		"one two":       {samples + "subfolder", "--before", "2026-12-26T05:47:05.206Z"},
	} {
		withRestored(t, proc.Options{Nodes: 1}, source, func(url string) {
			color, _ := mustCall(t, "GET", url+"/v1/kv/color", "", "")
			jobs := slices.Sorted(slices.Values(items(t, url, "jobs")))
			if strings.Join(jobs, " ") != want || color != "red" {
				t.Errorf("%q restores %q and %q", source, jobs, color)
			}
		})
	}
}

// TestBackupReleasedDirectory reads times and writes from a directory of release 0.2, which has a
// snapshot and does not name its service.
func TestBackupReleasedDirectory(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	proc.ReleasedData(t, "89072c3", "native", home)
	identities, _ := filepath.Glob(home + "/*/identity")
	dir := filepath.Dir(identities[0])
	lines := strings.Split(strings.TrimSpace(wantExit(t, 0, "inspect", dir, "--writes")), "\n")
	last := strings.Fields(lines[len(lines)-1])
	out := wantExit(t, 0, "restore", dir, "--dir", home+"/restored", "--before", last[1])
	if !strings.Contains(out, "left out index "+last[0]+" ") {
		t.Errorf("restore --before %q prints %s", last, out)
	}
}

func TestBackupRefusals(t *testing.T) {
	t.Parallel()
	const samples = "testdata/backup-1/"
	target := filepath.Join(t.TempDir(), "new", "dir")
	refused := func(want string, source ...string) {
		t.Helper()
		out := wantExit(t, 1, append([]string{"restore", "--dir", target}, source...)...)
		_, err := os.Stat(filepath.Dir(target))
		if err == nil || !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("restore %q: %v, and prints %s", source, err, out)
		}
	}
	refused(`it has the state at index 6`, samples+"full.backup", "--before", "6")
	refused(`to index 7`, samples+"subfolder", "--before", "2020-01-01T00:00:00Z")
	// East of Greenwich, the local time with a Z is hours ahead. The samples' own times leave out
	// something, and so are accepted whatever this machine's clock shows.
	later := time.Now().Add(time.Hour)
	if end := time.Date(2026, 12, 27, 0, 0, 0, 0, time.UTC); later.Before(end) {
		later = end
	}
	for _, source := range []string{"subfolder", "full.backup"} {
		refused(`is in the future`, samples+source, "--before", later.Format(time.RFC3339))
	}
	files, _ := filepath.Glob(samples + "subfolder/*")
	for _, file := range append(files, samples+"full.backup") {
		for _, damage := range []string{"damaged", "cut short"} {
			home := t.TempDir()
			if err := os.CopyFS(home, os.DirFS(samples)); err != nil {
				t.Fatal(err)
			}
			path := strings.Replace(file, samples, home+"/", 1)
			source := filepath.Dir(path)
			if !strings.HasSuffix(source, "subfolder") {
				source = path
			}
			content, _ := os.ReadFile(path)
			if damage == "damaged" {
				content[len(content)-20] ^= 4
			} else {
				content = content[:len(content)-20]
			}
			if err := os.WriteFile(path, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if damage == "cut short" && file == files[len(files)-1] { // a torn tail
				wantExit(t, 0, "inspect", source)
				continue
			}
			place := regexp.QuoteMeta(path) + " is " + damage + ` at offset \d+`
			refused(place, source)
			if out := wantExit(t, 5, "inspect", source); !regexp.MustCompile(place).MatchString(out) {
				t.Errorf("inspect prints %s", out)
			}
		}
	}
	wantExit(t, 2, "restore", samples+"subfolder", "--dir", target, "--before", "")
	wantExit(t, 0, "restore", samples+"subfolder", "--dir", target)
	before := fileHashes(t, target)
	wantExit(t, 1, "restore", samples+"full.backup", "--dir", target)
	if !maps.Equal(before, fileHashes(t, target)) {
		t.Error("restore changed a directory that holds data")
	}
}

// TestBackupSlowClients stalls as many backups as a node allows, and then stops the node.
func TestBackupSlowClients(t *testing.T) {
	slow.Only(t)
	n := proc.Start(t, proc.Options{Nodes: 1}).Node(1)
	fill(t, n.URL(), "jobs", 40<<20, 512<<10)
	file := filepath.Join(t.TempDir(), "file")
	wantExit(t, 0, "backup", file, "--endpoints", n.HTTP)
	good, _ := os.ReadFile(file)
	var stalled []io.ReadCloser
	for _, want := range []int{200, 200, 200, 200, 429} {
		r, _ := http.NewRequest("GET", n.URL()+"/v1/backup", nil)
		if want == 429 {
			r.Header.Set("Drystone-Timeout", "100ms")
		}
		reply, err := http.DefaultClient.Do(r)
		if err != nil || reply.StatusCode != want {
			t.Fatalf("backup %d: %v, %v", len(stalled)+1, reply, err)
		}
		defer reply.Body.Close()
		stalled = append(stalled, reply.Body)
	}
	mustCall(t, "DELETE", n.URL()+"/v1/stacks/jobs-0", "delete", "")
	if late, err := io.ReadAll(stalled[0]); err != nil || len(late) < 40<<20 {
		t.Fatalf("a backup from before the delete has %d bytes: %v", len(late), err)
	}
	stalled[1].Close()
	wantExit(t, 0, "backup", os.DevNull, "--endpoints", n.HTTP)
	if status := n.Stop(); status != 0 {
		t.Errorf("the node exits with %d", status)
	}
	if _, err := io.ReadAll(stalled[2]); err == nil {
		t.Error("an aborted backup ends like a complete response")
	}
	wantExit(t, 1, "backup", file, "--endpoints", n.HTTP, "--timeout", "100ms")
	left, _ := os.ReadDir(filepath.Dir(file))
	if kept, _ := os.ReadFile(file); !bytes.Equal(kept, good) || len(left) != 1 {
		t.Errorf("a failed backup changed the file, or left %v", left)
	}
}

// TestBackupCopies copies a subfolder while its node appends, adds and deletes files.
func TestBackupCopies(t *testing.T) {
	slow.Only(t)
	folder := t.TempDir()
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{
		"--backup-to", folder, "--backup-every", "1ms", "--backup-keep", "2s",
	}}).Node(1)
	mustCall(t, "PUT", n.URL()+"/v1/stacks/first", "first", "")
	var first []string
	poll.Eventually(t, "a full backup", func() bool {
		first, _ = filepath.Glob(folder + "/*/full-*")
		return len(first) > 0
	})
	var writer sync.WaitGroup
	done := make(chan struct{})
	defer writer.Wait()
	defer close(done)
	writer.Go(func() {
		for !isClosed(done) {
			post(n.URL()+"/v1/stacks/jobs/push", "", strings.Repeat("x", 1000))
		}
	})
	for afterDeletion := 0; afterDeletion < 10; {
		home, began := t.TempDir(), time.Now()
		exec.Command("cp", "-r", filepath.Dir(first[0]), home+"/copy").Run() // files may vanish
		if time.Since(began) < 2*time.Second {
			wantExit(t, 0, "restore", home+"/copy", "--dir", home+"/dir")
		}
		if _, err := os.Stat(first[0]); err != nil {
			afterDeletion++
		}
		os.RemoveAll(home)
	}
}

// TestBackupFolderHangs puts a named pipe in the place of a log file, so that opening it blocks.
func TestBackupFolderHangs(t *testing.T) {
	slow.Only(t)
	folder := t.TempDir()
	n := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--backup-to", folder}}).Node(1)
	mustCall(t, "PUT", n.URL()+"/v1/stacks/first", "first", "")
	subfolder, _ := awaitWrite(t, folder, 1, "createStack first")
	n.Stop()
	if err := syscall.Mkfifo(subfolder+"/log-00000000000000000099.backup", 0o600); err != nil {
		t.Fatal(err)
	}
	n.Start()
	n.WaitReady()
	fill(t, n.URL(), "jobs", 40<<20, 512<<10) // more than the queue holds
	warningtest.Expect(t, warning.BackupStalled, watched(n))
	wantExit(t, 0, "status", "--check", "--endpoints", n.HTTP)
	if status := n.Stop(); status != 0 {
		t.Errorf("the node exits with %d", status)
	}
}
