package proc

import (
	"archive/tar"
	"compress/gzip"
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/slow"
)

//go:embed testdata/released/*/*.tar.gz
var released embed.FS

// Release is a released version.
type Release struct {
	Commit string
	Source string // directory with its sources
	Binary string // drystone, built from them
}

// The commits of the releases.
const (
	Release01 = "2caf2db"
	Release02 = "89072c3"
	Release03 = "2c4c30a6"
	Release04 = "48d795b1"
	Release05 = "335ec2f4"
	Release06 = "5adddb9b"
	Release07 = "1678551c"

	latestRelease = Release07
)

var building sync.Mutex

// buildReleased builds a release and keeps the result in the user's cache directory, since
// compiling takes a while and the result never changes.
func buildReleased(commit string) (r Release, err error) {
	building.Lock()
	defer building.Unlock()
	cache, err := os.UserCacheDir()
	if err != nil { // there is no home directory
		cache = os.TempDir()
	}
	cache = filepath.Join(cache, "drystone-tests")
	home := filepath.Join(cache, commit+"-"+runtime.Version())
	r = Release{Commit: commit, Source: home, Binary: filepath.Join(home, "drystone")}
	if _, err := os.Stat(r.Binary); err == nil {
		return r, nil
	}
	if err := os.MkdirAll(cache, 0o700); err != nil {
		return r, err
	}
	// Other processes may build it at the same time. The first to finish moves it into place.
	temp, err := os.MkdirTemp(cache, "building-")
	if err != nil {
		return r, err
	}
	defer os.RemoveAll(temp)
	if err := unpack(commit+"/source.tar.gz", temp); err != nil {
		return r, err
	}
	flags := "-gcflags=./...=-dwarf=false"
	if commit != Release01 && commit != Release02 && commit != Release03 {
		flags += " -N -l" // optimizing its generic code takes minutes
	}
	build := exec.Command("go", "build", "-buildvcs=false", flags, "-o", "drystone", "./cmd/drystone")
	build.Dir, build.Env = temp, append(os.Environ(), "GOGC=400") // both shorten the build
	if out, err := build.CombinedOutput(); err != nil {
		return r, fmt.Errorf("%v: %s", err, out)
	}
	if err := os.Rename(temp, home); err != nil && !errors.Is(err, os.ErrExist) {
		return r, err
	}
	return r, nil
}

// Released returns the first release, built.
func Released(tb testing.TB) Release {
	tb.Helper()
	return ReleasedAt(tb, Release01)
}

// ReleasedAt returns the release of a commit, built. A test that needs an older release than the
// latest runs only in `make nightly`.
func ReleasedAt(tb testing.TB, commit string) Release {
	tb.Helper()
	if commit != latestRelease {
		slow.Nightly(tb)
	}
	r, err := buildReleased(commit)
	if err != nil {
		tb.Fatalf("build %s: %v", commit, err)
	}
	return r
}

// ReleasedData unpacks into dir what three nodes of a release left when they were killed:
// their data directories, laid out as a Cluster has them, and expected.json.
func ReleasedData(tb testing.TB, commit, engine, dir string) {
	tb.Helper()
	if err := unpack(commit+"/"+engine+".tar.gz", dir); err != nil {
		tb.Fatal(err)
	}
}

// ReleasedBackups unpacks into dir the backups and restored directories of a release from 0.3 on,
// and their expected.json.
func ReleasedBackups(tb testing.TB, commit, dir string) {
	tb.Helper()
	ReleasedData(tb, commit, "backups", dir)
}

func unpack(archive, dir string) error {
	return Unpack(released, "testdata/released/"+archive, dir)
}

// Unpack extracts a .tar.gz archive into dir.
func Unpack(from fs.FS, archive, dir string) error {
	f, err := from.Open(archive)
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		path := filepath.Join(dir, filepath.FromSlash(h.Name))
		if h.Typeflag == tar.TypeDir {
			if err := os.MkdirAll(path, 0o700); err != nil {
				return err
			}
			continue
		}
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		content, err := io.ReadAll(files)
		if err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
}
