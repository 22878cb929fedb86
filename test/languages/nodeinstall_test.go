package languages

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

func TestInstallNodeFromTarball(t *testing.T) {
	t.Parallel()
	packed := t.TempDir()
	name := run(t, nodePackage(t), "npm", "pack", "--ignore-scripts", "--silent",
		"--pack-destination", packed)
	p := newNodeProject(t)
	run(t, p.dir, "npm", "install", "--offline", filepath.Join(packed, strings.TrimSpace(name)))
	p.checkReadmeProgram()
}

// The README's command must work with the npm of Node.js, and with the next major version.
func TestInstallNodeFromGit(t *testing.T) {
	slow.Nightly(t)
	slow.Needs(t, "git", "node", "npm", "npx")
	t.Parallel()
	repository := t.TempDir()
	must(t, copyNodeSources(filepath.Join(repository, "clients/node")))
	runToSuccess(t, newUserCommand(repository, "git", "init"))
	commitAll(t, repository)
	commit := strings.TrimSpace(run(t, repository, "git", "rev-parse", "HEAD"))
	args := readNodeReadme(t, `(?m)^npm (install .*"git\+URL.*)$`)
	args = strings.NewReplacer("URL", "file://"+repository, "COMMIT", commit).Replace(args)
	for name, npm := range map[string]string{"installed": "npm", "12": "npx --yes npm@12"} {
		t.Run(name, func(t *testing.T) {
			p := newNodeProject(t)
			run(t, p.dir, "sh", "-c", npm+" "+args+" --prefer-offline --no-audit --no-fund")
			p.checkReadmeProgram()
		})
	}
}

// readNodeReadme returns the first group of a pattern's first match in the package's README.
func readNodeReadme(t *testing.T, pattern string) string {
	readme, err := os.ReadFile(filepath.Join(nodeSources, "README.md"))
	must(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(readme)
	if match == nil {
		t.Fatalf("the README has no match of %s", pattern)
	}
	return string(match[1])
}

// nodeProject is a user's project outside the checkout. It borrows its tools from nodePackage.
type nodeProject struct {
	t   *testing.T
	dir string
}

func newNodeProject(t *testing.T) nodeProject {
	p := nodeProject{t, t.TempDir()}
	p.write("package.json", `{"private": true}`)
	return p
}

func (p nodeProject) write(name, text string) {
	must(p.t, os.WriteFile(filepath.Join(p.dir, name), []byte(text), 0o600))
}

func (p nodeProject) runTool(path string, args ...string) string {
	p.t.Helper()
	return run(p.t, p.dir, filepath.Join(nodePackage(p.t), "node_modules", path), args...)
}

// checkReadmeProgram type-checks the README's first program against the installed package. It then
// runs that program in TypeScript, in JavaScript by import and by require, and as minified bundles.
func (p nodeProject) checkReadmeProgram() {
	const esbuild = ".bin/esbuild"
	program := readNodeReadme(p.t, "(?s)```ts\n(.*?)```")
	p.write("main.mts", program)
	// CommonJS has no await outside a function.
	imports, body, _ := strings.Cut(program, "\n")
	p.write("main.cts", imports+"\nvoid (async () => {"+body+"})();\n")
	p.runTool("@typescript/native/bin/tsc", "--noEmit", "--strict", "--skipLibCheck", "false",
		"--module", "nodenext", "--types", "node",
		"--typeRoots", filepath.Join(nodePackage(p.t), "node_modules/@types"), "main.mts", "main.cts")

	p.runTool(esbuild, "main.mts", "--log-level=warning", "--outfile=main.mjs")
	p.runTool(esbuild, "main.cts", "--log-level=warning", "--outfile=main.cjs", "--format=cjs")
	paths := []string{"main.mts", "main.mjs", "main.cjs"}
	bundles := p.t.TempDir() // It has no node_modules.
	for format, source := range map[string]string{"esm": "main.mjs", "cjs": "main.cjs"} {
		bundle := filepath.Join(bundles, source)
		p.runTool(esbuild, source, "--log-level=warning", "--outfile="+bundle, "--format="+format,
			"--bundle", "--minify", "--platform=node")
		paths = append(paths, bundle)
	}

	// The programs wait for their delayed jobs at the same time.
	var checks []func()
	for _, path := range paths {
		checks = append(checks, p.startReadmeProgram(path))
	}
	for _, check := range checks {
		check()
	}
}

// startReadmeProgram starts a program with its own node. check waits for its jobs, and stops it.
func (p nodeProject) startReadmeProgram(path string) (check func()) {
	q := startQueue(p.t)
	command := exec.Command("node", path)
	command.Dir = p.dir
	if filepath.IsAbs(path) {
		command.Dir = filepath.Dir(path)
	}
	command.Env = append(os.Environ(), plainEnvironment(q.node.URL())...)
	w := startProcess(p.t, command)
	return func() {
		w.awaitLog("sending to anna")
		must(p.t, w.command.Process.Signal(syscall.SIGINT))
		w.wantExit(0)
		w.awaitLog("migrating with token")
		w.awaitLog("sending to bob")
		w.rejectLog("Warning")
	}
}
