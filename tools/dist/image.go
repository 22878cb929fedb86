package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	imageName = "localhost/drystone"
	imageUser = 65532 // also the group ID; deploy/kubernetes.yaml uses the same ID
)

var imageEnv = []string{
	"PATH=/usr/bin", "DRYSTONE_DIR=/var/lib/drystone", "DRYSTONE_CONTAINER=true",
}

// healthCheck has a long start period, because a node is not ready while it replays its log.
var healthCheck = &v1.HealthConfig{
	Test:        []string{"CMD", "/usr/bin/drystone", "status", "--node", "--timeout=4s"},
	Interval:    5 * time.Second,
	Timeout:     5 * time.Second,
	StartPeriod: 5 * time.Minute,
	Retries:     3,
}

// buildLocalImage writes the image for one architecture to path. The image has two tags: "latest"
// and the version. The archive has Docker's format, because every container engine loads that
// format under the same image name, and Podman also reads the health check from it.
func (r *release) buildLocalImage(path, arch string) error {
	if !slices.Contains(architectures, arch) {
		return fmt.Errorf("cannot build the image for %q: use either amd64 or arm64", arch)
	}
	scratch, err := os.MkdirTemp("", "drystone-image-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	c, err := r.collectContents(scratch, []string{arch})
	if err != nil {
		return err
	}
	image, err := r.buildImage(c, arch)
	if err != nil {
		return err
	}
	config, err := image.RawConfigFile()
	if err != nil {
		return err
	}
	layer, err := r.packLayer(c, arch)
	if err != nil {
		return err
	}
	manifest, err := json.Marshal(tarball.Manifest{{
		RepoTags: []string{imageName + ":latest", imageName + ":" + r.imageTag()},
		Config:   "config.json", Layers: []string{"layer.tar"},
	}})
	if err != nil {
		return err
	}
	t := tree{}
	t.add("config.json", config)
	t.add("layer.tar", layer)
	t.add("manifest.json", manifest)
	archive, err := r.archive(t)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, archive, 0o644)
}

// packImage returns an OCI image layout as a tar archive. The layout has one index, which lists an
// image for each architecture. It is staged in dir.
func (r *release) packImage(dir string, c *contents, archs []string) ([]byte, error) {
	name := imageName + ":" + r.imageTag()
	var index v1.ImageIndex = empty.Index
	var listed []tarball.Descriptor
	for _, arch := range archs {
		image, err := r.buildImage(c, arch)
		if err != nil {
			return nil, err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{
			Add: image, Descriptor: v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}},
		})
		m, err := image.Manifest()
		if err != nil {
			return nil, err
		}
		listed = append(listed, tarball.Descriptor{RepoTags: []string{name + "-" + arch},
			Config: blobPath(m.Config), Layers: []string{blobPath(m.Layers[0])}})
	}
	staged, err := layout.Write(dir, empty.Index)
	if err != nil {
		return nil, err
	}
	err = staged.AppendIndex(index, layout.WithAnnotations(map[string]string{
		"io.containerd.image.name": name, "org.opencontainers.image.ref.name": name,
	}))
	if err != nil {
		return nil, err
	}
	t, err := readTree(os.DirFS(dir))
	if err != nil {
		return nil, err
	}
	// Docker without the containerd image store loads only the images that manifest.json lists.
	manifest, err := json.Marshal(listed)
	if err != nil {
		return nil, err
	}
	t.add("manifest.json", manifest)
	return r.archive(t)
}

func blobPath(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }

func readTree(dir fs.FS) (tree, error) {
	t := tree{}
	return t, fs.WalkDir(dir, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := fs.ReadFile(dir, path)
		t.add(path, data)
		return err
	})
}

// packLayer returns the image's files as a tar archive: the binary, and no operating system.
func (r *release) packLayer(c *contents, arch string) ([]byte, error) {
	t := tree{
		"usr/bin/drystone": {data: c.binaries[arch], mode: 0o755},
		// A new volume inherits the owner of this directory.
		"var/lib/drystone/": {mode: 0o700, owner: imageUser},
		"tmp/":              {mode: 0o1777},
	}
	t.add("etc/passwd", fmt.Appendf(nil, "drystone:x:%d:%[1]d::/var/lib/drystone:\n", imageUser))
	t.add("etc/group", fmt.Appendf(nil, "drystone:x:%d:\n", imageUser))
	t.add("usr/share/doc/drystone/LICENSE", c.sources["LICENSE"])
	t.add("usr/share/doc/drystone/NOTICES", c.notices)
	return r.archive(t)
}

// buildImage returns an image of one layer.
func (r *release) buildImage(c *contents, arch string) (v1.Image, error) {
	archive, err := r.packLayer(c, arch)
	if err != nil {
		return nil, err
	}
	compressed := compress(archive, gzip.DefaultCompression)
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(compressed)), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return nil, err
	}

	labels := map[string]string{
		"org.opencontainers.image.title":       "drystone",
		"org.opencontainers.image.description": summary,
		"org.opencontainers.image.licenses":    "Apache-2.0",
		"org.opencontainers.image.version":     r.version,
	}
	if r.commit != "" {
		labels["org.opencontainers.image.revision"] = r.commit
	}
	created := v1.Time{Time: r.time}
	image := mutate.MediaType(empty.Image, types.OCIManifestSchema1)
	image = mutate.ConfigMediaType(image, types.OCIConfigJSON)
	image, err = mutate.ConfigFile(image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: created, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint:  []string{"/usr/bin/drystone"},
			Cmd:         []string{"serve"},
			Env:         imageEnv,
			Healthcheck: healthCheck,
			// The user is numeric, because Kubernetes cannot check runAsNonRoot for a name.
			User:         fmt.Sprintf("%d:%[1]d", imageUser),
			WorkingDir:   "/",
			Volumes:      map[string]struct{}{"/var/lib/drystone": {}},
			ExposedPorts: map[string]struct{}{"12379/tcp": {}, "12380/tcp": {}},
			Labels:       labels,
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{
		Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"},
	})
}
