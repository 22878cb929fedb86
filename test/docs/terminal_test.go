package docs

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/base/process"
)

const (
	// waitTimeout limits the wait for the output that the page shows.
	waitTimeout = time.Minute
	// commandTimeout limits one command, which may be a build with an empty cache on a busy machine.
	commandTimeout = 10 * time.Minute
)

// terminal is a shell, in which a page is followed from its beginning to its end.
type terminal struct {
	t      *testing.T
	dir    string // where it began
	in     io.Writer
	pipe   *os.File // what out reads from
	out    *bufio.Reader
	beside int // commands that were started to run beside the others
	// clusterLogs has the output file of each running cluster, by the command that started it.
	clusterLogs map[string]string
}

var starter = process.NewStarter()

func openTerminal(t *testing.T, dir string, env []string) *terminal {
	t.Helper()
	c := exec.Command("sh")
	c.Dir, c.Env = dir, env
	in, err := c.StdinPipe()
	must(t, err)
	out, printed, err := os.Pipe()
	must(t, err)
	c.Stdout, c.Stderr = printed, printed
	shell, err := starter.Start(c, nil)
	printed.Close()
	must(t, err)
	t.Cleanup(func() {
		// What runs beside is in the shell's process group.
		must(t, syscall.Kill(-shell.ID(), syscall.SIGKILL))
		<-shell.Done()
		out.Close()
	})
	return &terminal{t: t, dir: dir, in: in, pipe: out, out: bufio.NewReader(out),
		clusterLogs: map[string]string{}}
}

const prompt = "\x04"

// do types a command, and returns what it has printed, and its exit status.
func (m *terminal) do(typed string) (printed string, status int) {
	m.t.Helper()
	must(m.t, m.pipe.SetReadDeadline(time.Now().Add(commandTimeout)))
	// The next command can ask for the status by $?.
	fmt.Fprintf(m.in, "{ %s\n} </dev/null\ns=$?; printf '\\004%%d\\004' $s; (exit $s)\n", typed)
	printed, err := m.out.ReadString(prompt[0])
	if err != nil {
		m.t.Fatalf("%s\nprints %s\nand does not end: %v", typed, printed, err)
	}
	code, err := m.out.ReadString(prompt[0])
	must(m.t, err)
	status, err = strconv.Atoi(strings.TrimSuffix(code, prompt))
	must(m.t, err)
	return strings.TrimSuffix(printed, prompt), status
}

var (
	// clusters matches the commands that run a cluster until somebody ends it.
	clusters = regexp.MustCompile(`^\S+ dev( -.*)?\n$`)
	// looks matches those that look at a cluster. It may take a moment to be as the page shows it.
	looks = regexp.MustCompile(`^\S+ (status|member list|\S+/readyz)\b`)
	// warnings matches what a page need not show: somebody may still call whoever had the port before.
	warnings = regexp.MustCompile(`(?m)^node \d+: WRN .*\n`)
)

// follow does a step, and checks that it comes out as the page says.
func (m *terminal) follow(s step) {
	m.t.Helper()
	began := time.Now()
	defer func() { m.t.Logf("line %d: %.1f s", s.line, time.Since(began).Seconds()) }()
	if strings.Contains(s.file, "/") { // it is quoted from a file of this repository
		source, err := os.ReadFile(filepath.Join(root, s.file))
		must(m.t, err)
		if !strings.Contains(string(source), s.code) {
			m.t.Errorf("line %d: %s has no such code:\n%s", s.line, s.file, s.code)
		}
		return
	}
	if s.file != "" {
		here, _ := m.do("pwd")
		save(m.t, filepath.Join(strings.TrimSpace(here), s.file), s.code)
		return
	}
	if clusters.MatchString(s.typed) || strings.HasSuffix(s.typed, " &\n") {
		m.runBeside(s)
		return
	}
	if strings.HasSuffix(s.typed, " dev down\n") {
		clear(m.clusterLogs)
	}
	for until := time.Now().Add(waitTimeout); ; {
		printed, status := m.do(s.typed)
		if s.shows == "" && status == 0 || s.shows != "" && isAsShown(s.shows, printed) {
			return
		}
		const nobodyListens = 7 // an exit status of curl
		if status != nobodyListens && !looks.MatchString(s.typed) || time.Now().After(until) {
			m.t.Errorf("line %d: $ %sshows\n%s\nand ends with %d after\n%s", s.line, s.typed, s.shows,
				status, printed)
			return
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// runBeside starts a command that runs until the page ends. It waits until that has printed what
// the page shows, and a cluster until it is up.
func (m *terminal) runBeside(s step) {
	m.t.Helper()
	log, isRunning := m.clusterLogs[s.typed]
	if !isRunning {
		log = m.start(s.typed)
	}
	if clusters.MatchString(s.typed) {
		m.clusterLogs[s.typed] = log
	}
	if s.shows == "" && strings.Contains(s.typed, " dev ") {
		s.shows = "…\nstop Ctrl-C…\n…"
	}
	for until := time.Now().Add(waitTimeout); s.shows != ""; {
		printed, err := os.ReadFile(log)
		must(m.t, err)
		if isAsShown(s.shows, warnings.ReplaceAllString(string(printed), "")) {
			return
		}
		if time.Now().After(until) {
			m.t.Fatalf("line %d: $ %sshows\n%s\nand prints\n%s", s.line, s.typed, s.shows, printed)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// start runs a command in the background, and returns the file that receives its output.
func (m *terminal) start(typed string) (log string) {
	m.t.Helper()
	m.beside++
	log = filepath.Join(m.dir, fmt.Sprintf("beside-%d.log", m.beside))
	typed = strings.TrimSuffix(strings.TrimSuffix(typed, "\n"), " &")
	m.do(fmt.Sprintf("{ %s & } >%s 2>&1", typed, log))
	return log
}
