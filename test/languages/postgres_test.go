package languages

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// nobody is the user that runs PostgreSQL in place of root, which it refuses.
const nobody = 65534

// postgres is a PostgreSQL server that listens on a socket in dir. It ends with the test.
type postgres struct {
	t             *testing.T
	programs, dir string
}

func startPostgres(t *testing.T) *postgres {
	programs := cmp.Or(os.Getenv("TEST_POSTGRES"), "/usr/lib/postgresql/*/bin")
	servers, _ := filepath.Glob(programs + "/postgres") // an invalid pattern matches nothing
	if servers == nil {
		slow.Lacks(t, "postgresql")
	}
	// Another user may be unable to enter TMPDIR, and the path of a socket must be short.
	dir, err := os.MkdirTemp("/tmp", "django")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	if os.Geteuid() == 0 {
		must(t, os.Chown(dir, nobody, nobody))
	}
	p := &postgres{t, filepath.Dir(servers[len(servers)-1]), dir}
	p.run("initdb", "--no-sync", "--no-locale", "-EUTF8", "-Atrust", "-Utest")
	p.run("pg_ctl", "start", "--log=log", "--options=-F -h '' -k "+dir)
	t.Cleanup(func() { p.run("pg_ctl", "stop", "--mode=immediate") })
	return p
}

// env returns the variables with which a client finds the server.
func (p *postgres) env() []string {
	return []string{"PGHOST=" + p.dir, "PGUSER=test", "PGDATABASE=postgres"}
}

// restart breaks all connections.
func (p *postgres) restart() { p.run("pg_ctl", "restart", "--log=log", "--mode=fast") }

func (p *postgres) query(sql string) string { return p.run("psql", "-XAt", "-c", sql) }

func (p *postgres) run(program string, args ...string) string {
	p.t.Helper()
	command := exec.Command(filepath.Join(p.programs, program), args...)
	command.Dir = p.dir
	command.Env = append(p.env(), "PGDATA="+p.dir)
	if os.Geteuid() == 0 {
		user := &syscall.Credential{Uid: nobody, Gid: nobody}
		command.SysProcAttr = &syscall.SysProcAttr{Credential: user}
	}
	output, err := command.CombinedOutput()
	if err != nil {
		p.t.Fatalf("%s: %v: %s", program, err, output)
	}
	return strings.TrimSpace(string(output))
}
