//go:build linux

package outbox

import (
	"cmp"
	"database/sql"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/drystone-store/drystone/internal/testkit/poll"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// nobody is the user and group that runs PostgreSQL in place of root, which it refuses.
const nobody = 65534

// postgres is a server that listens only on a socket in its data directory.
type postgres struct {
	*sql.DB
	t                  *testing.T
	programs, dir, url string
	server             *exec.Cmd
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startPostgres(t *testing.T) *postgres {
	slow.Long(t)
	programs := cmp.Or(os.Getenv("TEST_POSTGRES"), "/usr/lib/postgresql/*/bin")
	servers, _ := filepath.Glob(programs + "/postgres") // an invalid pattern matches nothing
	if servers == nil {
		slow.Lacks(t, "postgresql")
	}
	// Another user may be unable to enter TMPDIR, and the path of a socket must be short.
	dir, err := os.MkdirTemp("/tmp", "outbox")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	if os.Geteuid() == 0 {
		must(t, os.Chown(dir, nobody, nobody))
	}
	p := &postgres{t: t, programs: filepath.Dir(servers[len(servers)-1]), dir: dir}
	initdb := p.command("initdb", "--no-sync", "--no-locale", "-EUTF8", "-Atrust", "-Utest")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("initdb: %v: %s", err, out)
	}
	p.url = "postgres://test@/postgres?port=5432&host=" + url.QueryEscape(dir)
	p.DB, err = sql.Open("pgx", p.url)
	must(t, err)
	t.Cleanup(func() {
		_ = p.Close()
		_ = p.server.Process.Signal(syscall.SIGQUIT)
		_ = p.server.Wait()
	})
	p.start()
	return p
}

// open returns a further pool of connections, which is closed when the test ends.
func open(t *testing.T, url string) *sql.DB {
	db, err := sql.Open("pgx", url)
	must(t, err)
	t.Cleanup(func() { _ = db.Close() })
	return db
}

// command returns one of PostgreSQL's programs, or the program with an absolute path.
func (p *postgres) command(program string, args ...string) *exec.Cmd {
	if !filepath.IsAbs(program) {
		program = filepath.Join(p.programs, program)
	}
	cmd := exec.Command(program, args...)
	cmd.Dir = p.dir
	cmd.Env = []string{"PGDATA=" + p.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGQUIT}
	if os.Geteuid() == 0 {
		cmd.SysProcAttr.Credential = &syscall.Credential{Uid: nobody, Gid: nobody}
	}
	return cmd
}

// start turns fsync off, because the writes of a killed process survive in the kernel.
func (p *postgres) start() {
	p.server = p.command("postgres", "-F", "-h", "", "-k", p.dir)
	// All its processes inherit the pipe to this writer, so Wait returns when the last has ended.
	p.server.Stderr = p.t.Output()
	must(p.t, p.server.Start())
	poll.Succeeds(p.t, "PostgreSQL accepts connections", p.Ping)
}

// kill sends SIGKILL to the server and its children, each of which has its own process group.
func (p *postgres) kill() {
	must(p.t, p.server.Process.Signal(syscall.SIGSTOP))
	stats, _ := filepath.Glob("/proc/[0-9]*/status") // the pattern is valid
	for _, path := range stats {
		status, _ := os.ReadFile(path) // the process may have ended
		if strings.Contains(string(status), fmt.Sprintf("\nPPid:\t%d\n", p.server.Process.Pid)) {
			child, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			must(p.t, err)
			_ = syscall.Kill(child, syscall.SIGKILL)
		}
	}
	must(p.t, p.server.Process.Kill())
	_ = p.server.Wait()
}
