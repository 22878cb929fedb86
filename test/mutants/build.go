package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// tag is the build tag of a file that only mutated binaries contain. No file of the repository has
// it.
const tag = "mutants"

// versionSuffix is what a mutated binary adds to its version, so that nobody takes it for a real
// one.
const versionSuffix = "+mutant."

// signature is the file that does so, in package main of cmd/drystone. It takes a mutant's ID.
const signature = `//go:build ` + tag + `

package main

import "os"

func init() { app.Version += os.ExpandEnv("` + versionSuffix + `%s") }
`

// moduleRoot returns the directory of go.mod.
func moduleRoot() (string, error) {
	out, err := exec.Command("go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("find the module: %w", err)
	}
	mod := strings.TrimSpace(string(out))
	if mod == "" || mod == os.DevNull {
		return "", fmt.Errorf("find the module: run this in the repository")
	}
	return filepath.Dir(mod), nil
}

// overlay writes the files that a mutant changes into dir. It returns the path of the file for
// `go build -overlay`, and the directories of the changed packages.
func (t *tree) overlay(dir string, m *mutant) (replace string, changed []string, err error) {
	files, err := t.with(m)
	if err != nil {
		return "", nil, err
	}
	changed = packages(files)
	replace, err = t.writeOverlay(dir, files, m.id)
	return replace, changed, err
}

// writeOverlay is overlay for given files. The binary's version ends with id.
func (t *tree) writeOverlay(dir string, files map[string]string, id string) (string, error) {
	files["cmd/drystone/mutant.go"] = fmt.Sprintf(signature, id)
	paths := map[string]string{}
	for name, text := range files {
		at := filepath.Join(dir, strings.ReplaceAll(name, "/", "_"))
		if err := os.WriteFile(at, []byte(text), 0o600); err != nil {
			return "", err
		}
		paths[filepath.Join(t.root, name)] = at
	}
	b, err := json.Marshal(map[string]any{"Replace": paths})
	if err != nil {
		return "", err
	}
	replace := filepath.Join(dir, "overlay.json")
	return replace, os.WriteFile(replace, b, 0o600)
}

// buildBinary builds drystone with an overlay, or for "" unchanged.
func buildBinary(t *tree, overlay, binary string) error {
	binary, err := filepath.Abs(binary)
	if err != nil {
		return err
	}
	c := exec.Command("go", "build", "-o", binary, "-overlay", overlay, "-tags", tag, "./cmd/drystone")
	c.Dir = t.root
	if out, err := c.CombinedOutput(); err != nil {
		return fmt.Errorf("build: %w\n%s", err, bytes.TrimSpace(out))
	}
	return nil
}
