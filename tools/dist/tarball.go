package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"maps"
	"path"
	"slices"
	"strings"
)

// file is a file or directory in an archive.
type file struct {
	data  []byte
	mode  int64
	owner int // user and group ID
}

// tree has the files of an archive by relative path. The path of a directory ends in a slash.
type tree map[string]file

func (t tree) add(path string, data []byte) { t[path] = file{data: data, mode: 0o644} }

// packTarball returns a compressed archive with the binary and its documentation, below dir.
func (r *release) packTarball(dir string, c *contents, arch string) ([]byte, error) {
	t := tree{dir + "/drystone": {data: c.binaries[arch], mode: 0o755}}
	t.add(dir+"/NOTICES", c.notices)
	for name, data := range c.sources {
		if !strings.HasPrefix(name, "tools/") {
			t.add(dir+"/"+name, data)
		}
	}
	for name, page := range c.pages {
		t.add(dir+"/man/man1/"+name, []byte(page))
	}
	for shell, script := range c.completions {
		t.add(dir+"/completion/drystone."+shell, script)
	}
	archive, err := r.archive(t)
	return compress(archive, gzip.DefaultCompression), err
}

// archive returns the tree in tar format, sorted by path. It adds missing parent directories.
func (r *release) archive(t tree) ([]byte, error) {
	all := maps.Clone(t)
	for name := range t {
		for dir := path.Dir(path.Clean(name)); dir != "."; dir = path.Dir(dir) {
			if _, ok := all[dir+"/"]; !ok {
				all[dir+"/"] = file{mode: 0o755}
			}
		}
	}
	var out bytes.Buffer
	w := tar.NewWriter(&out)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		f := all[name]
		// The writer derives the type of the entry from the final slash.
		err := w.WriteHeader(&tar.Header{Name: name, Size: int64(len(f.data)), Mode: f.mode,
			Uid: f.owner, Gid: f.owner, ModTime: r.time})
		if err != nil {
			return nil, err
		}
		if _, err := w.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return out.Bytes(), err
}

// compress returns data in gzip format, without a name or time in the header.
func compress(data []byte, level int) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, level) // the levels are constants, and a buffer cannot fail
	w.Write(data)
	w.Close()
	return out.Bytes()
}
