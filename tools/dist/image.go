package main

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

const (
	imageName = "localhost/drystone"
	imageUser = 65532 // also the group; deploy/kubernetes.yaml uses the same
)

// packImage returns an OCI image layout as a tar archive, with one index of an image for each
// architecture. The layout is staged in dir.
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

// buildImage returns an image of one layer, which has the binary and no operating system.
func (r *release) buildImage(c *contents, arch string) (v1.Image, error) {
	t := tree{
		"usr/bin/drystone":  {data: c.binaries[arch], mode: 0o755},
		"var/lib/drystone/": {mode: 0o700, owner: imageUser}, // a new volume inherits the owner
		"tmp/":              {mode: 0o1777},
	}
	t.add("etc/passwd", fmt.Appendf(nil, "drystone:x:%d:%[1]d::/var/lib/drystone:\n", imageUser))
	t.add("etc/group", fmt.Appendf(nil, "drystone:x:%d:\n", imageUser))
	t.add("usr/share/doc/drystone/LICENSE", c.sources["LICENSE"])
	t.add("usr/share/doc/drystone/NOTICES", c.notices)
	archive, err := r.archive(t)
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
			Entrypoint:   []string{"/usr/bin/drystone"},
			Cmd:          []string{"serve"},
			Env:          []string{"PATH=/usr/bin", "DRYSTONE_DIR=/var/lib/drystone"},
			User:         fmt.Sprintf("%d:%[1]d", imageUser), // numeric, for runAsNonRoot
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
