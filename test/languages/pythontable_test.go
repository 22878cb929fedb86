package languages

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const (
	exampleDir = "../../examples/python"
	packageDir = "../../clients/python/src"
)

// python is a client in Python. Scripts reach it through testdata/adapter.py. The fields hold all
// differences that the tests allow between the clients.
type python struct {
	name string // TEST_CLIENT
	// program is a worker as a user would run it. It prints each job's stack and value.
	program string
	// maxStacks is the number of stacks that one worker of the tests serves.
	maxStacks int
	// refusal and invalidSetting begin the last line of a program that cannot work.
	refusal, invalidSetting string
	// raises is true if the program ends with an exception then, and false if it exits.
	raises bool
	// poolsConnections is true if a thread reuses the idle connections of other threads.
	poolsConnections bool
	// usesSlot is true if a reserve has a slot key, with which a stop can end a long poll.
	usesSlot bool
	// ack is the operation that acknowledges a job while the worker does not stop.
	ack string
}

var (
	pythonExample = python{
		name: "example", program: exampleDir + "/worker.py", maxStacks: 2,
		refusal: "the worker exits, because a retry would not help: ", ack: "ack",
	}
	pythonPackage = python{
		name: "package", program: "testdata/printer.py", maxStacks: 1, poolsConnections: true,
		refusal: "drystone._errors.RefusedError: ", invalidSetting: "ValueError: ", raises: true,
		usesSlot: true, ack: "txn",
	}
	pythons = []python{pythonExample, pythonPackage}
)

// forEachPython runs a test for each client, in parallel with all other tests.
func forEachPython(t *testing.T, test func(*testing.T, python)) {
	t.Parallel()
	for _, py := range pythons {
		t.Run(py.name, func(t *testing.T) {
			t.Parallel()
			test(t, py)
		})
	}
}

// startWorker starts a worker with the handler of testdata/testworker.py, on the stack "jobs".
// settings is a JSON object, which testdata/adapter.py describes.
func (py python) startWorker(t *testing.T, settings string, endpoints ...string) *worker {
	env := []string{"TEST_SETTINGS=" + settings, "DRYSTONE_ENDPOINTS=" + strings.Join(endpoints, ",")}
	return py.start(t, env, "testdata/testworker.py", "jobs")
}

// start runs a script, which args name first.
func (py python) start(t *testing.T, env []string, args ...string) *worker {
	t.Helper()
	return startProcess(t, py.command(t, env, args...), args[0])
}

func (py python) command(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	slow.Needs(t, "python3")
	openPythonModules(t)
	command := exec.Command("python3", args...)
	command.Env = append(os.Environ(), "TEST_CLIENT="+py.name, "TEST_SETTINGS={}",
		"PYTHONPATH="+exampleDir+string(os.PathListSeparator)+packageDir, "PYTHONDONTWRITEBYTECODE=1",
		"PYTHONUNBUFFERED=", "DRYSTONE_TOKEN=", "DRYSTONE_CA=", "DRYSTONE_CLIENT_CERT=")
	command.Env = append(command.Env, env...)
	return command
}

// openPythonModules opens all that a script imports, because Go's cache of results notices only
// changes of the files and directories that a test opens.
func openPythonModules(t *testing.T) {
	for _, root := range []string{"testdata/adapter.py", exampleDir, packageDir} {
		must(t, filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err == nil && filepath.Ext(path) == ".py" {
				_, err = os.ReadFile(path)
			}
			return err
		}))
	}
}
