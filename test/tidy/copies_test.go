package tidy

import (
	"path/filepath"
	"slices"
	"testing"
)

// Released manuals told users to load or copy the fetcher from examples. A download of that one
// file must work, so it can be neither a symbolic link nor a stub that loads the gem's file.
func TestFetcherAtItsReleasedPath(t *testing.T) {
	const source, released = "clients/sidekiq/lease_fetch.rb", "examples/sidekiq/lease_fetch.rb"
	want := readLines(t, filepath.Join(root, source))
	if !slices.Equal(readLines(t, filepath.Join(root, released)), want) {
		t.Errorf("the copy of the fetcher differs; run: cp %s %s", source, released)
	}
}

// Bundler searches a repository with these patterns, and must find the gem only once.
func TestOneGemspec(t *testing.T) {
	var found []string
	for _, pattern := range []string{"*.gemspec", "*/*.gemspec"} {
		paths, _ := filepath.Glob(filepath.Join(root, pattern)) // the pattern is valid
		found = append(found, paths...)
	}
	if len(found) != 1 {
		t.Errorf("Bundler finds the gemspecs %q, want one", found)
	}
}
