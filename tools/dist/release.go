package main

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// release identifies a build of a source tree.
type release struct {
	root    string
	version string    // a semantic version, without the v
	commit  string    // "" for a tree without git
	time    time.Time // the commit's time, which every file in the output gets
}

var semanticVersion = regexp.MustCompile(
	`^\d+\.\d+\.\d+(-[0-9A-Za-z][0-9A-Za-z.]*)?(\+[0-9A-Za-z][0-9A-Za-z.]*)?$`)

// timeWithoutGit is the release's time for a tree without git. It is arbitrary, but constant.
var timeWithoutGit = time.Date(2000, time.January, 1, 0, 0, 0, 0, time.UTC)

// identifyRelease returns the release of the tree at root. If version is not empty, it overrides
// the version from git. $SOURCE_DATE_EPOCH overrides the commit's time.
func identifyRelease(root, version string) (*release, error) {
	root, err := filepath.Abs(root)
	if err != nil {
		return nil, err
	}
	notes, err := os.ReadFile(filepath.Join(root, "CHANGELOG.md"))
	if err != nil {
		return nil, fmt.Errorf("%s is not the root of drystone's tree: %w", root, err)
	}
	r := &release{root: root, version: latestRelease(notes), time: timeWithoutGit}
	// Check for .git here, because git itself would also accept the repository of a parent directory.
	if _, err := os.Stat(filepath.Join(root, ".git")); err == nil {
		if err := r.readGit(); err != nil {
			return nil, fmt.Errorf("cannot read the version from git: %w", err)
		}
	} else if version == "" {
		r.version += "+unknown"
		fmt.Fprintf(os.Stderr, "dist: this tree has no .git, so the version is %s. "+
			"To set it, run `make dist VERSION=1.2.3`.\n", r.version)
	}
	r.version = cmp.Or(strings.TrimPrefix(version, "v"), r.version)
	if !semanticVersion.MatchString(r.version) {
		return nil, fmt.Errorf("invalid version %q: use a form such as 1.2.3 or 1.2.3-rc.1", r.version)
	}
	if epoch := os.Getenv("SOURCE_DATE_EPOCH"); epoch != "" {
		if r.time, err = unixTime(epoch); err != nil {
			return nil, fmt.Errorf("invalid SOURCE_DATE_EPOCH=%q: must be seconds since 1970", epoch)
		}
	}
	return r, nil
}

// latestRelease returns the version in the first heading of the release notes that has one.
func latestRelease(notes []byte) string {
	m := regexp.MustCompile(`(?m)^## (\d+\.\d+)(\.\d+)?\s*$`).FindSubmatch(notes)
	if m == nil {
		return "0.0.0"
	}
	return string(m[1]) + cmp.Or(string(m[2]), ".0")
}

func unixTime(seconds string) (time.Time, error) {
	n, err := strconv.ParseUint(seconds, 10, 32)
	return time.Unix(int64(n), 0).UTC(), err
}

// readGit sets the commit, its time, and the version. A commit with the tag v1.2.3 has the version
// 1.2.3, and a later commit has 1.2.3+git.TIME.HASH. Such a version sorts between 1.2.3 and the
// next release. It uses the time, because a count of commits would differ in a shallow clone. If
// there is no tag, the suffix is added to the version that r already has. Uncommitted changes of
// tracked files add "dirty".
func (r *release) readGit() error {
	git := func(args ...string) (string, error) {
		c := exec.Command("git", args...)
		c.Dir = r.root
		out, err := output(c)
		return strings.TrimSpace(string(out)), err
	}
	head, err := git("log", "-1", "--no-show-signature", "--format=%H %ct")
	if err != nil {
		return err
	}
	commit, seconds, _ := strings.Cut(head, " ")
	r.commit = commit
	if r.time, err = unixTime(seconds); err != nil {
		return err
	}
	changes, err := git("status", "--porcelain", "--untracked-files=no")
	if err != nil {
		return err
	}

	suffix := []string{"git", r.time.Format("20060102150405"), commit[:12]}
	// git describe fails if no tag matches, and otherwise prints TAG-DISTANCE-gHASH.
	described, _ := git("describe", "--tags", "--long", "--match=v[0-9]*.[0-9]*.[0-9]*")
	if m := regexp.MustCompile(`^v(.+)-(\d+)-g\w+$`).FindStringSubmatch(described); m != nil {
		r.version = m[1]
		if m[2] == "0" {
			suffix = nil
		}
	}
	if changes != "" {
		suffix = append(suffix, "dirty")
	}
	if suffix != nil {
		r.version += "+" + strings.Join(suffix, ".")
	}
	return nil
}

// debianVersion returns the version with a tilde in place of the hyphen, so that dpkg sorts a
// prerelease before its release.
func (r *release) debianVersion() string { return strings.Replace(r.version, "-", "~", 1) }

// imageTag returns the version with an underscore in place of the plus sign, which a tag cannot
// contain.
func (r *release) imageTag() string { return strings.Replace(r.version, "+", "_", 1) }
