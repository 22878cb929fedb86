package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

const imageFile = "drystone_1.2.3-rc.1_oci.tar"

// image is the release's image, unpacked as a root file system.
type image struct {
	root   string
	Config struct {
		User                 string
		Entrypoint, Cmd, Env []string
		Volumes              map[string]struct{}
	}
}

// unpackImage copies the image with skopeo, which selects the architecture and checks the digests.
func unpackImage(t *testing.T) *image {
	t.Helper()
	slow.Needs(t, "skopeo")
	dir, im := t.TempDir(), &image{root: t.TempDir()}
	run(t, dir, "skopeo", "--insecure-policy", "copy",
		"oci-archive:"+releaseFile(t, imageFile), "dir:.")
	must(t, json.Unmarshal([]byte(run(t, dir, "skopeo", "inspect", "--config", "dir:.")), im))
	var inspected struct{ Layers []string }
	must(t, json.Unmarshal([]byte(run(t, dir, "skopeo", "inspect", "dir:.")), &inspected))
	for _, digest := range inspected.Layers {
		run(t, dir, "tar", "--numeric-owner", "-xpf", strings.TrimPrefix(digest, "sha256:"),
			"-C", im.root)
	}
	return im
}

// command returns the command of a container with a read-only root.
func (im *image) command(m *machine, uid, gid uint32, volumes, args []string) *exec.Cmd {
	c := m.confine(im.root, uid, gid, volumes, slices.Concat(im.Config.Entrypoint, args))
	c.Env = slices.Clone(im.Config.Env)
	return c
}

// TestImage runs the image's default command as its user.
func TestImage(t *testing.T) {
	slow.Needs(t, "ip")
	t.Parallel()
	m, im := newMachine(t, "container"), unpackImage(t)
	for _, arch := range architectures() {
		for _, source := range []string{
			"oci-archive:" + releaseFile(t, imageFile),
			"docker-archive:" + releaseFile(t, imageFile) + ":localhost/drystone:1.2.3-rc.1-" + arch,
		} {
			expect(t, source, run(t, ".", "skopeo", "--override-arch", arch, "inspect", "--no-tags",
				"--format", "{{.Os}}/{{.Architecture}}", source), runtime.GOOS+"/"+arch)
		}
	}

	var uid, gid uint32
	if _, err := fmt.Sscanf(im.Config.User, "%d:%d", &uid, &gid); err != nil || uid == 0 {
		t.Fatalf("the image's user is %q", im.Config.User)
	}
	volumes := slices.Collect(maps.Keys(im.Config.Volumes))
	node := m.start(im.command(m, uid, gid, volumes, im.Config.Cmd))
	local := caller{client: m.client(""), url: "http://localhost:12380"}
	local.waitOK(t, "/readyz")
	local.send(t, "PUT", "/v1/kv/color", "red")
	node.stop()
	_, err := os.Stat(filepath.Join(im.root, volumes[0], "identity"))
	must(t, err)
}
