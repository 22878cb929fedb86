package web

import (
	"fmt"
	"strings"
	"testing"
)

func TestRouter(t *testing.T) {
	var r router
	found := ""
	for _, pattern := range []string{
		"/", "/a", "/a/", "/a/{x}", "/a/b", "/a/{x}/push", "/a/b/c", "/{x}/z", "/files/{path...}",
	} {
		r.add("GET", pattern, endpoint{public, func(*Exchange) { found = pattern }})
	}
	for path, want := range map[string]string{
		"/":              "/ []",
		"/a":             "/a []",
		"/a/":            "/a/ []",
		"/a/b":           "/a/b []",
		"/a/x":           "/a/{x} [x]",
		"/a/..":          "/a/{x} [..]",
		"/a/%2F":         "/a/{x} [%2F]",
		"/a/b/push":      "/a/{x}/push [b]", // back out of the literal that led nowhere
		"/a/b/c":         "/a/b/c []",
		"/a/z":           "/a/{x} [z]",
		"/q/z":           "/{x}/z [q]",
		"/files/":        "/files/{path...} []",
		"/files/a/b//c/": "/files/{path...} [a/b//c/]",
		"/files/z":       "/files/{path...} [z]", // a literal goes before a name
		"":               "-",
		"a":              "-",
		"/b":             "-",
		"/a/b/d":         "-",
		"//":             "-",
		"/a/x/push/":     "-",
	} {
		got := "-"
		if n, params := r.find(path, nil); n != nil {
			n.methods["GET"].handler(nil)
			got = fmt.Sprintf("%s [%s]", found, strings.Join(params, " "))
		}
		if got != want {
			t.Errorf("%q: got %s, want %s", path, got, want)
		}
	}
	for _, bad := range []string{"", "a", "/a", "/files/{x...}/more"} {
		if !panics(func() { r.add("GET", bad, endpoint{public, func(*Exchange) {}}) }) {
			t.Errorf("%q is taken", bad)
		}
	}
}

func panics(f func()) (yes bool) {
	defer func() { yes = recover() != nil }()
	f()
	return false
}
