//go:build lint

package tidy

import (
	"bytes"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestEmbeddingLinksNoCommandLine checks the functions of a program that does not call App.Main.
// Package drystone imports the command line for Main, so only the linker can drop it, and it keeps
// the initializers of packages.
func TestEmbeddingLinksNoCommandLine(t *testing.T) {
	binary := filepath.Join(t.TempDir(), "embedded")
	build := exec.Command("go", "build", "-ldflags=-w", "-o", binary, "./testdata/embedded")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	symbols, err := exec.Command("go", "tool", "nm", binary).Output()
	if err != nil || !bytes.Contains(symbols, []byte("/nodeconfig.Resolve\n")) {
		t.Fatalf("go tool nm does not list the functions of the program: %v", err)
	}
	banned := regexp.MustCompile(`(?m) T \S*/(spf13/cobra|BurntSushi/toml|lmittmann/tint|` +
		`internal/command(/(cli|\w+cmd|dev|devlayout|bind|manual))?)\.(.*)$`)
	// The initializer of package toml keeps the method Key.String.
	allowed := regexp.MustCompile(`^(init|\(?\*?Key\)?\.String)\b`)
	for _, match := range banned.FindAllSubmatch(symbols, -1) {
		if !allowed.Match(match[len(match)-1]) {
			t.Fatalf("the program links%s; `go build -ldflags=-dumpdep` shows why. A reachable call of "+
				"reflect's Method or MethodByName keeps App.Main", match[0])
		}
	}
}
