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

// startTestWorker starts a worker with the handler of testdata/testworker.py, on the stack
// "jobs". settings is a JSON object, which testdata/adapter.py describes.
func startTestWorker(t *testing.T, settings string, endpoints ...string) *worker {
	env := []string{"TEST_SETTINGS=" + settings, "DRYSTONE_ENDPOINTS=" + strings.Join(endpoints, ",")}
	return startPython(t, env, "testdata/testworker.py", "jobs")
}

// startPython runs a script, which args name first.
func startPython(t *testing.T, env []string, args ...string) *worker {
	t.Helper()
	return startProcess(t, pythonCommand(t, env, args...), args[0])
}

func pythonCommand(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	slow.Needs(t, "python3")
	openPythonModules(t)
	command := exec.Command("python3", args...)
	command.Env = append(os.Environ(), "TEST_SETTINGS={}", "PYTHONPATH="+packageDir,
		"PYTHONDONTWRITEBYTECODE=1", "PYTHONUNBUFFERED=", "DRYSTONE_TOKEN=", "DRYSTONE_CA=",
		"DRYSTONE_CLIENT_CERT=")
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
