package nodeconfig

import (
	"os"
	"path/filepath"
	"testing"
)

func TestNestedDataHintTakesItsPathLiterally(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, dir := range []string{"shop[2]/node-1/data", "shop2/node-2/data"} {
		if err := os.MkdirAll(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(dir, "identity"), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got, want := NestedDataHint("shop[2]"), "Found node data in shop[2]/node-1/data."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
