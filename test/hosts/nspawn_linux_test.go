package hosts

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// host is a Debian system whose first process is systemd. It uses the network of its sandbox.
type host struct {
	t    *testing.T
	name string
	box  *sandbox
	off  chan struct{} // closed when the current boot has ended
}

func newHost(t *testing.T, name string) *host {
	t.Helper()
	h := &host{t: t, name: name, box: newSandbox(t)}
	h.box.run(fmt.Sprintf("cp -a %q/. root", debianRoot(t)))
	h.write("/etc/hostname", name+"\n")
	h.boot()
	t.Cleanup(func() {
		if t.Failed() {
			journal, err := h.try("journalctl -n 60 -u drystone -u drystone-worker")
			t.Logf("the journal of %s (error: %v):\n%s", name, err, journal)
		}
	})
	return h
}

// path returns the path of one of the host's files, as seen from outside.
func (h *host) path(path string) string { return filepath.Join(h.box.dir, "root", path) }

func (h *host) write(path, text string) {
	h.t.Helper()
	must(h.t, os.WriteFile(h.path(path), []byte(text), 0o644))
}

// upload copies a file or directory to root's home directory, and returns its path there.
func (h *host) upload(path string) string {
	h.t.Helper()
	h.box.run(fmt.Sprintf("cp -a %q root/root", path))
	return "/root/" + filepath.Base(path)
}

// boot starts systemd, and waits until the enabled units have started.
func (h *host) boot() {
	h.t.Helper()
	c := h.box.command("exec systemd-nspawn --quiet --boot --directory=root --register=no " +
		"--keep-unit --console=pipe --link-journal=no --resolv-conf=off &>console")
	must(h.t, c.Start())
	off := make(chan struct{})
	h.off = off
	go func() {
		c.Wait()
		close(off)
	}()
	eventually(h.t, h.name+" has booted", func() error {
		if h.isOff() {
			h.t.Fatalf("%s did not boot:\n%s", h.name, readFile(h.t, h.box.dir, "console"))
		}
		_, err := h.try("systemctl is-active multi-user.target")
		return err
	})
}

func (h *host) isOff() bool {
	select {
	case <-h.off:
		return true
	default:
		return false
	}
}

// shutDown stops all units in their order, and waits until systemd has exited.
func (h *host) shutDown() {
	h.t.Helper()
	_, err := h.try("systemctl poweroff") // the shutdown may end this command too
	eventually(h.t, h.name+" is off", func() error {
		if !h.isOff() {
			return fmt.Errorf("it still runs; the error of systemctl poweroff: %v", err)
		}
		return nil
	})
}

// try runs a bash script as root, in its home directory, and returns its standard output.
func (h *host) try(script string) (string, error) {
	c := h.box.command(`init=$(pgrep -ox systemd)
		exec nsenter --target "$init" --all env -i --chdir=/root PATH=/usr/sbin:/usr/bin \
			bash -eo pipefail -c "$0"`)
	c.Args = append(c.Args, script)
	return output(c)
}

// run runs a script, which must succeed, and returns its standard output.
func (h *host) run(script string) string {
	h.t.Helper()
	out, err := h.try(script)
	must(h.t, err)
	return out
}

// await runs a script until it succeeds.
func (h *host) await(script string) {
	h.t.Helper()
	eventually(h.t, "a script succeeds on "+h.name, func() error {
		_, err := h.try(script)
		return err
	})
}

// property returns a property of the node's unit.
func (h *host) property(name string) string {
	h.t.Helper()
	return h.run("systemctl show drystone --value --property " + name)
}

// follow runs a block of deploy.md. Its command `editor` appends typed to the file.
func (h *host) follow(firstWords, typed string) {
	h.t.Helper()
	h.write("/root/typed", typed)
	h.run(`editor() { cat /root/typed >>"$1"; }` + "\n" + manualBlock(h.t, "deploy.md", firstWords))
}

// manualBlock returns the first code block of an operator's page that begins with firstWords,
// without its prompts.
func manualBlock(t *testing.T, page, firstWords string) string {
	t.Helper()
	parts := strings.Split(readFile(t, root, "docs/operate", page), "```")
	for i := 1; i < len(parts); i += 2 {
		_, block, _ := strings.Cut(strings.ReplaceAll(parts[i], "\n$ ", "\n"), "\n")
		if strings.HasPrefix(block, firstWords) {
			return block
		}
	}
	t.Fatalf("%s has no code block that begins with %q", page, firstWords)
	return ""
}
