package languages

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
	"github.com/drystone-store/drystone/test/e2e"
)

// djangoProject is a copy of testdata/django outside the checkout, with the wheel installed in it.
type djangoProject struct {
	t      *testing.T
	python string
	dir    string
	env    []string
}

// newDjangoProject needs TEST_DJANGO_PYTHON, a Python that has Django 6, gunicorn and psycopg.
func newDjangoProject(t *testing.T, endpoints ...string) *djangoProject {
	p := &djangoProject{t: t, python: os.Getenv("TEST_DJANGO_PYTHON"), dir: t.TempDir()}
	must(t, os.CopyFS(p.dir, os.DirFS("testdata/django")))
	runPip(t, p.dir, "install", "--target", "packages", pythonGitURL(t))
	p.env = []string{
		"PYTHONPATH=" + p.dir + "/packages:" + p.dir, "DJANGO_SETTINGS_MODULE=settings",
		"DRYSTONE_ENDPOINTS=" + strings.Join(endpoints, ","),
	}
	return p
}

func needDjango(t *testing.T) {
	t.Helper()
	needPip(t)
	if os.Getenv("TEST_DJANGO_PYTHON") == "" {
		slow.Lacks(t, "django")
	}
}

func (p *djangoProject) command(release string, args ...string) *exec.Cmd {
	command := newUserCommand(p.dir, p.python, args...)
	command.Env = append(command.Env, p.env...)
	command.Env = append(command.Env, "TEST_RELEASE="+release)
	return command
}

// startWorker starts a worker of the release "old" or "new", which has one more task.
func (p *djangoProject) startWorker(release string, flags ...string) *worker {
	args := append([]string{"-m", "django", "drystone_work", "jobs"}, flags...)
	w := startProcess(p.t, p.command(release, args...))
	w.awaitLog("Running the tasks")
	return w
}

// startSite starts the new release under gunicorn, and returns a function that enqueues a task.
func (p *djangoProject) startSite() (enqueue func(kind string, number int)) {
	socket := filepath.Join(p.dir, "s")
	w := startProcess(p.t, p.command("new", "-m", "gunicorn", "--workers=2", "--preload",
		"--timeout=0", "--bind=unix:s", "django.core.wsgi:get_wsgi_application()"))
	p.t.Cleanup(func() {
		_ = w.command.Process.Signal(syscall.SIGQUIT) // this ends its children too
		<-w.exited
	})
	w.awaitLog("Listening at")
	dial := func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", socket)
	}
	site := &http.Client{Transport: &http.Transport{DialContext: dial}}
	// On a busy machine, a failover may outlast the backend's retry_for.
	return func(kind string, number int) {
		poll.Succeeds(p.t, "the site enqueues a task", func() error {
			response, err := site.Get(fmt.Sprintf("http://localhost/%s/%d", kind, number))
			if err != nil {
				return err
			}
			defer response.Body.Close()
			if body, _ := io.ReadAll(response.Body); response.StatusCode != http.StatusOK {
				return fmt.Errorf("%s: %s", response.Status, body)
			}
			return nil
		})
	}
}

func TestDjangoBackend(t *testing.T) {
	t.Parallel()
	needDjango(t)
	p := newDjangoProject(t, startQueue(t).node.HTTP)
	w := startProcess(t, p.command("old", "-m", "unittest", "backend_checks"))
	w.wantExit(0)
	w.awaitLog("\nOK\n")
}

// No task inherits a transaction, a connection, a language or a time zone from an earlier task.
func TestDjangoIsolatesTasks(t *testing.T) {
	t.Parallel()
	needDjango(t)
	for _, database := range []string{"SQLite", "PostgreSQL"} {
		t.Run(database, func(t *testing.T) {
			t.Parallel()
			p := newDjangoProject(t, startQueue(t).node.HTTP)
			if database == "PostgreSQL" {
				p.env = append(p.env, startPostgres(t).env()...)
			}
			w := startProcess(t, p.command("old", "-m", "unittest", "isolation_checks"))
			w.wantExit(0)
			w.awaitLog("\nOK\n")
		})
	}
}

// A worker outlasts a restart of PostgreSQL, and a timeout within a query.
func TestDjangoRenewsConnections(t *testing.T) {
	t.Parallel()
	needDjango(t)
	q, db := startQueue(t), startPostgres(t)
	db.query("CREATE TABLE runs (number int, slept text)")
	p := newDjangoProject(t, q.node.HTTP)
	p.env = append(p.env, db.env()...)
	enqueue := p.startSite()
	p.startWorker("old", "--timeout=5", "--max-deliveries=2")
	enqueue("plain", 1)
	q.awaitCounts(counts{Done: 1})
	db.restart()
	enqueue("plain", 2) // As in a request, the first query finds that the connection is broken.
	q.awaitCounts(counts{Done: 2, Failed: 1})
	enqueue("slow_query", 3)
	enqueue("plain", 4)
	enqueue("asynchronous", 5)
	q.awaitCounts(counts{Done: 4, Failed: 3, Dead: 1})
	q.wantDeadError("exceeded its timeout")
	if got := db.query("SELECT array_agg(number ORDER BY number) FROM runs"); got != "{1,2,4,5}" {
		t.Errorf("the tasks %s have run", got)
	}
}

// No task is lost through kills of leaders and workers, a restart of PostgreSQL, and a deploy in
// which old workers meet a new task. It waits for the leases of the killed workers.
func TestDjangoLosesNoTask(t *testing.T) {
	slow.Nightly(t)
	t.Parallel()
	needDjango(t)
	const tasks = 2000
	c, db := e2e.StartUpgraded(t, proc.Options{Nodes: 3}), startPostgres(t)
	db.query("CREATE TABLE runs (number int, slept text)")
	p := newDjangoProject(t, c.URLs()...)
	p.env = append(p.env, db.env()...)
	enqueue := p.startSite()
	release := "old"
	workers := []*worker{p.startWorker(release), p.startWorker(release)}
	for number := range tasks {
		kind := []string{"plain", "deferred", "asynchronous"}[number%3]
		if number%50 == 1 {
			kind = "added"
		}
		enqueue(kind, number)
		switch {
		case number%400 == 100:
			leader := c.WaitLeader()
			leader.Kill()
			leader.Start()
		case number%400 == 200:
			must(t, workers[0].command.Process.Kill())
			workers[0] = p.startWorker(release)
		case number == 700:
			db.restart()
		case number == 1100:
			workers[1].awaitLog("ImportError")
			release = "new"
			for i, w := range workers {
				w.stop()
				workers[i] = p.startWorker(release)
			}
		}
	}
	q := newQueue(t, c.WaitLeader())
	poll.Eventually(t, "all tasks are done", func() bool {
		n := q.counts()
		return n.Done >= tasks && n.Waiting+n.Reserved+n.Delayed+n.Dead == 0
	}, poll.Within(5*time.Minute), poll.Report(func() any { return q.counts() }))
	if got := db.query("SELECT count(DISTINCT number) FROM runs"); got != strconv.Itoa(tasks) {
		t.Errorf("%s of %d tasks have run", got, tasks)
	}
	t.Logf("%d tasks, %s runs, %+v", tasks, db.query("SELECT count(*) FROM runs"), q.counts())
}
