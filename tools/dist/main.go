// Command dist builds the files of a release: for each architecture a tar archive and a Debian
// package, one OCI image archive, the Python wheel, the gem for Sidekiq, the npm package, and
// SHA256SUMS. Run it with `make dist`. With -image, as in `make image`, it builds only an image to
// load into a local container engine.
//
// The output depends only on the sources, the version, the commit's time and the releases of Go,
// setuptools, wheel, RubyGems, Node.js and npm. It does not depend on the path of the tree, the
// clock, the user, the umask or the time zone.
package main

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

const (
	summary   = "fault-tolerant, replicated store of stacks and keys"
	sumsFile  = "SHA256SUMS"
	imageFile = "drystone-image.tar"
)

var architectures = []string{"amd64", "arm64"}

func main() {
	root := flag.String("root", "..", "root of the source tree")
	out := flag.String("out", "", "directory for the files (default ROOT/dist)")
	arch := flag.String("arch", strings.Join(architectures, ","), "comma-separated architectures")
	version := flag.String("version", "", "version of the release (default from git)")
	image := flag.Bool("image", false, "build only "+imageFile+", for one architecture")
	dry := flag.Bool("n", false, "print the version, and build nothing")
	flag.Parse()
	if *out == "" {
		*out = filepath.Join(*root, "dist")
	}
	r, err := identifyRelease(*root, *version)
	if err == nil {
		fmt.Println(r.version)
		if !*dry && *image {
			err = r.buildLocalImage(filepath.Join(*out, imageFile), *arch)
		} else if !*dry {
			err = r.build(*out, strings.Split(*arch, ","))
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "dist:", err)
		os.Exit(1)
	}
}

// build writes the release's files into out. If a build step fails, out is unchanged.
func (r *release) build(out string, archs []string) error {
	slices.Sort(archs)
	archs = slices.Compact(archs)
	for _, arch := range archs {
		if !slices.Contains(architectures, arch) {
			return fmt.Errorf("unknown architecture %q: use amd64, arm64, or amd64,arm64", arch)
		}
	}
	scratch, err := os.MkdirTemp("", "drystone-dist-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	c, err := r.collectContents(scratch, archs)
	if err != nil {
		return err
	}
	outputs, err := r.packClients(scratch)
	if err != nil {
		return err
	}
	for _, arch := range archs {
		name := fmt.Sprintf("drystone_%s_linux_%s", r.version, arch)
		if outputs[name+".tar.gz"], err = r.packTarball(name, c, arch); err != nil {
			return fmt.Errorf("build the archive for %s: %w", arch, err)
		}
		name = fmt.Sprintf("drystone_%s_%s.deb", r.debianVersion(), arch)
		if outputs[name], err = r.packDebian(filepath.Join(scratch, name), c, arch); err != nil {
			return fmt.Errorf("build %s: %w", name, err)
		}
	}
	name := fmt.Sprintf("drystone_%s_oci.tar", r.version)
	if outputs[name], err = r.packImage(filepath.Join(scratch, name), c, archs); err != nil {
		return fmt.Errorf("build %s: %w", name, err)
	}
	return replaceOutputs(out, outputs)
}

// replaceOutputs replaces the previous run's files in dir with outputs. It first deletes the files
// that the old SHA256SUMS lists, so that a pattern such as *.deb matches only one version. It
// writes the new SHA256SUMS last.
func replaceOutputs(dir string, outputs map[string][]byte) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	previous, _ := os.ReadFile(filepath.Join(dir, sumsFile)) // absent in a first run
	for _, name := range append(strings.Fields(string(previous)), sumsFile) {
		if name != sumsFile && !strings.HasPrefix(name, "drystone") {
			continue
		}
		err := os.Remove(filepath.Join(dir, filepath.Base(name)))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	var sums []byte
	for _, name := range slices.Sorted(maps.Keys(outputs)) {
		if err := os.WriteFile(filepath.Join(dir, name), outputs[name], 0o644); err != nil {
			return err
		}
		sums = fmt.Appendf(sums, "%x  %s\n", sha256.Sum256(outputs[name]), name)
	}
	os.Stdout.Write(sums)
	return os.WriteFile(filepath.Join(dir, sumsFile), sums, 0o644)
}

// output runs a command and returns its standard output. An error includes its standard error.
func output(c *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	c.Stderr = &stderr
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("%s: %w\n%s", strings.Join(c.Args, " "), err,
			bytes.TrimSpace(stderr.Bytes()))
	}
	return out, nil
}
