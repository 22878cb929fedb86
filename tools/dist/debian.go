package main

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
)

const (
	maintainer  = "The drystone authors <maintainers@drystone.example>"
	description = summary + `
drystone is a fault-tolerant, replicated store of stacks and keys over HTTP,
which also serves job queues and locks. It replicates data with Raft, so
acknowledged writes survive the loss of any minority of the nodes. One binary
is both server and command line.

This package does not start a node, and never deletes its data.`

	debianDocs  = "usr/share/doc/drystone/"
	debianFiles = "tools/dist/debian/"
)

// Debian's policy asks for a reference to the Apache licence in place of its text.
const (
	apacheReference = "Apache License, Version 2.0: see /usr/share/common-licenses/Apache-2.0."
	copyright       = "Copyright: The drystone authors\n\n" + apacheReference + "\n\n"
)

var apacheText = regexp.MustCompile(`(?s) *Apache License\s+Version 2\.0, January 2004.*?` +
	`additional liability\.(\s+END OF TERMS AND CONDITIONS)?`)

// debianTree returns the files that the package installs.
func (r *release) debianTree(c *contents, arch string) tree {
	t := tree{"usr/bin/drystone": {data: c.binaries[arch], mode: 0o755}}
	addCompressed := func(path string, data []byte) {
		t.add(path+".gz", compress(data, gzip.BestCompression))
	}
	t.add("etc/drystone/drystone.toml", c.sources["deploy/drystone.toml"])
	t.add("usr/lib/systemd/system/drystone.service", c.sources["deploy/drystone.service"])
	t.add("usr/lib/sysusers.d/drystone.conf", c.sources[debianFiles+"sysusers.conf"])
	t.add("usr/share/lintian/overrides/drystone", c.sources[debianFiles+"lintian-overrides"])
	t.add("usr/share/bash-completion/completions/drystone", c.completions["bash"])
	t.add("usr/share/fish/vendor_completions.d/drystone.fish", c.completions["fish"])
	t.add("usr/share/zsh/vendor-completions/_drystone", c.completions["zsh"])
	for name, page := range c.pages {
		addCompressed("usr/share/man/man1/"+name, []byte(page))
	}
	for name, data := range c.sources {
		if strings.HasPrefix(name, "deploy/") || strings.HasPrefix(name, "docs/") {
			t.add(debianDocs+name, data)
		}
	}
	t.add(debianDocs+"README.md", c.sources["README.md"])
	t.add(debianDocs+"copyright", append([]byte(copyright),
		apacheText.ReplaceAll(c.notices, []byte(apacheReference))...))
	addCompressed(debianDocs+"NEWS", c.sources["CHANGELOG.md"])
	addCompressed(debianDocs+"changelog", fmt.Appendf(nil,
		"drystone (%s) unstable; urgency=medium\n\n  * See NEWS.gz for the release notes.\n\n"+
			" -- %s  %s\n", r.debianVersion(), maintainer, r.time.Format(time.RFC1123Z)))
	return t
}

// packDebian returns the Debian package. nfpm reads files from disk, so they are staged in dir.
func (r *release) packDebian(dir string, c *contents, arch string) ([]byte, error) {
	script := func(name string) string { return filepath.Join(r.root, debianFiles, name) }
	info := &nfpm.Info{
		Name: "drystone", Version: r.debianVersion(), Arch: arch, Platform: "linux",
		Section: "database", Maintainer: maintainer, Description: description,
		MTime: r.time, DisableGlobbing: true,
	}
	info.Deb.Compression = "gzip:6"
	info.Scripts = nfpm.Scripts{
		PostInstall: script("postinst"), PreRemove: script("prerm"), PostRemove: script("postrm"),
	}
	for path, f := range r.debianTree(c, arch) {
		content := &files.Content{
			Source: filepath.Join(dir, path), Destination: "/" + path,
			FileInfo: &files.ContentFileInfo{Mode: fs.FileMode(f.mode), MTime: r.time},
		}
		if strings.HasPrefix(path, "etc/") {
			content.Type = files.TypeConfig
		}
		if err := os.MkdirAll(filepath.Dir(content.Source), 0o700); err != nil {
			return nil, err
		}
		if err := os.WriteFile(content.Source, f.data, 0o600); err != nil {
			return nil, err
		}
		info.Contents = append(info.Contents, content)
	}
	var out bytes.Buffer
	err := deb.Default.Package(info, &out)
	return out.Bytes(), err
}
