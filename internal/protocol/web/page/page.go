// Package page has what a browser gets from a node: a page that shows the cluster, a recording or a
// model of it. docs/start/page.md is its manual. Nothing builds the files: they are served as they
// are, less the scripts' opening and JSDoc comments.
package page

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
)

//go:embed files/*.html files/*.css files/*.js files/*.svg files/vendor/*.js files/vendor/*.woff2
//go:embed files/recordings/*.gz
var embedded embed.FS

// policy lets the page load its own files and call its own node. The members' origins follow.
const policy = "default-src 'none'; script-src 'self'; style-src 'self'; font-src 'self'; " +
	"img-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; connect-src 'self'"

var types = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8",
	".js": "text/javascript; charset=utf-8", ".svg": "image/svg+xml", ".woff2": "font/woff2",
	".gz": "application/gzip",
}

// File is a part of the page.
type File struct {
	kind, tag     string
	plain, packed []byte // packed is nil where that saves nothing
}

// Files returns all files by their path below the page's address; the page itself is "". Nobody may
// change them.
var Files = sync.OnceValue(func() map[string]*File {
	files := map[string]*File{}
	root, err := fs.Sub(embedded, "files")
	if err == nil {
		err = fs.WalkDir(root, ".", func(name string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			body, err := fs.ReadFile(root, name)
			files["page/"+strings.TrimPrefix(name, "recordings/")] = newFile(name, body)
			return err
		})
	}
	if err != nil {
		panic("page: an embedded file cannot be read: " + err.Error())
	}
	files[""] = files["page/index.html"]
	delete(files, "page/index.html") // its links are those of its address
	return files
})

// withoutDocs blanks a script's opening comment, and the JSDoc comments that begin a line. Line
// numbers stay the same.
func withoutDocs(script []byte) []byte {
	return docComment.ReplaceAllFunc(script, func(comment []byte) []byte {
		return bytes.Repeat([]byte("\n"), bytes.Count(comment, []byte("\n")))
	})
}

var docComment = regexp.MustCompile(`(?s)^//[^\n]*(?:\n//[^\n]*)*|\n */\*\*.*?\*/`)

func newFile(name string, body []byte) *File {
	if path.Ext(name) == ".js" && path.Dir(name) != "vendor" {
		body = withoutDocs(body)
	}
	sum := sha256.Sum256(body)
	f := &File{kind: types[path.Ext(name)], tag: hex.EncodeToString(sum[:8]), plain: body}
	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is one that there is
	z.Write(body)                                              // a Buffer takes everything
	z.Close()
	if packed.Len() < len(body)*9/10 {
		f.packed = packed.Bytes()
	}
	return f
}

// Size is how many bytes travel to a browser.
func (f *File) Size() int {
	if f.packed != nil {
		return len(f.packed)
	}
	return len(f.plain)
}

// Serve answers GET and HEAD. members are the origins that the page may call. A browser asks each
// time whether its copy is the latest, so that the page is always that of the node's version.
func (f *File) Serve(w http.ResponseWriter, r *http.Request, members []string) {
	h, body, tag := w.Header(), f.plain, f.tag
	if f.packed != nil {
		h.Set("Vary", "Accept-Encoding")
		if strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
			h.Set("Content-Encoding", "gzip")
			body, tag = f.packed, tag+"-gzip"
		}
	}
	h.Set("Content-Type", f.kind)
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", `"`+tag+`"`)
	members = slices.DeleteFunc(members, func(origin string) bool {
		return strings.ContainsAny(origin, "[_") // a policy cannot name such a host
	})
	h.Set("Content-Security-Policy", strings.Join(append([]string{policy}, members...), " "))
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Referrer-Policy", "no-referrer")
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(body))
}
