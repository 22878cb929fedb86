// Site writes the lessons and recordings of a node's web page as a static web site, which needs no
// node.
package main

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// fileNotice shows a notice if the site is opened from a file: URL. It is a classic script, because
// browsers do not load JavaScript modules from such URLs.
const fileNotice = `<script>
  if (location.protocol === "file:") document.body.innerHTML = "<main class=welcome>" +
    "<h1>This folder needs a web server</h1><p>Browsers do not run its scripts from a file. " +
    "Run <code>python3 -m http.server --bind 127.0.0.1</code> in this folder, " +
    "and open the address that it prints. Any other static web server works too.</p></main>";
</script>
`

// indexEdits turn a node's index.html into the site's.
var indexEdits = [][2]string{
	{`<html `, `<html data-site `},
	{`<title>drystone`, `<title>Learn Raft · drystone`},
	{` Without it, <a href="v1/status">v1/status</a> shows the node's status.`, ``},
	{`</body>`, fileNotice + `</body>`},
}

func main() {
	root := flag.String("root", "..", "the repository")
	out := flag.String("out", "", "the folder to write (default dist/site in the repository)")
	flag.Parse()
	if *out == "" {
		*out = filepath.Join(*root, "dist", "site")
	}
	files, err := collect(*root)
	if err == nil {
		err = write(*out, files)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "site:", err)
		os.Exit(1)
	}
}

// collect returns the site's files by their paths, which are the same as on a node.
func collect(root string) (map[string][]byte, error) {
	page := os.DirFS(filepath.Join(root, "internal/protocol/web/page/files"))
	licences, err := os.ReadFile(filepath.Join(root, "LICENSE"))
	if err != nil {
		return nil, err
	}
	licences = append([]byte("==== drystone\n\n"), licences...)
	files := map[string][]byte{}
	err = fs.WalkDir(page, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		body, err := fs.ReadFile(page, name)
		switch filepath.Ext(name) {
		case ".html":
			files[name] = body
		case ".LICENSE":
			licences = fmt.Appendf(licences, "\n==== page/%s\n\n%s",
				strings.TrimSuffix(name, ".LICENSE"), body)
		case ".js", ".css", ".svg", ".woff2", ".gz":
			files["page/"+strings.TrimPrefix(name, "recordings/")] = body
		}
		return err
	})
	index := string(files["index.html"])
	for _, edit := range indexEdits {
		if !strings.Contains(index, edit[0]) {
			err = errors.Join(err, fmt.Errorf("index.html does not contain %q", edit[0]))
		}
		index = strings.Replace(index, edit[0], edit[1], 1)
	}
	files["index.html"], files["licences.txt"] = []byte(index), licences
	return files, err
}

// write writes the site's files into out. It replaces the files of an earlier run, including the
// whole subfolder "page", and keeps any other files.
func write(out string, files map[string][]byte) error {
	if err := os.RemoveAll(filepath.Join(out, "page")); err != nil {
		return err
	}
	for name, body := range files {
		path := filepath.Join(out, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(path, body, 0o644); err != nil {
			return err
		}
	}
	return nil
}
