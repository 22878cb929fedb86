package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// writeSubfolder writes a subfolder with one full backup, and returns its path.
func writeSubfolder(t *testing.T, folder, name string, h Header) string {
	t.Helper()
	dir := filepath.Join(folder, strings.Repeat(name[:1], 31)+name)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	h.Kind = KindFull
	var content strings.Builder
	newEncoder(&content, h).record(recordEnd)
	path := filepath.Join(dir, formatFullName(h.Index, h.Created))
	if err := os.WriteFile(path, []byte(content.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestFindFormerSelf(t *testing.T) {
	own := Author{Peer: "a:1", Host: "a", Dir: "/data"}
	founder := Founder{Node: 1, Service: "shop", Author: own}
	for name, c := range map[string]struct {
		subfolder, service string
		author             Author
		index              uint64
		want               bool
	}{
		"the same node":               {"a-1", "shop", own, 5, true},
		"under another ID":            {"a-4", "shop", own, 5, true},
		"with another address":        {"a-1", "shop", Author{"b:1", "a", "/data"}, 5, true},
		"with another host and path":  {"a-1", "shop", Author{"a:1", "b", "/typo"}, 5, true},
		"by an older release":         {"a-1", "shop", Author{}, 5, true},
		"another ID, older release":   {"a-11", "shop", Author{}, 5, false},
		"another cluster's machine":   {"a-1", "shop", Author{"b:1", "b", "/data"}, 5, false},
		"another cluster on this one": {"a-1", "shop", Author{"a:2", "a", "/other"}, 5, false},
		"another service":             {"a-1", "mail", own, 5, false},
		"nothing was committed":       {"a-1", "shop", own, 0, false},
	} {
		folder := t.TempDir()
		dir := writeSubfolder(t, folder, c.subfolder, Header{
			Origin: Origin{Service: c.service}, Position: Position{Index: c.index}, Author: c.author,
		})
		if got, err := FindFormerSelf(folder, founder); (got == dir) != c.want || err != nil {
			t.Errorf("%s: finds %q, with the error %v", name, got, err)
		}
	}
}

func TestLoopbackAddressIdentifiesNoNode(t *testing.T) {
	own := Author{Peer: "127.0.0.1:12379", Host: "a", Dir: "/data"}
	for other, want := range map[Author]bool{
		{own.Peer, "a", "/typo"}: true, {own.Peer, "b", "/data"}: true, {own.Peer, "b", "/other"}: false,
	} {
		if got := own.isSameNode(other); got != want {
			t.Errorf("%v counts as the same node: %v", other, got)
		}
	}
}

func TestFindFormerSelfNamesTheNewestSubfolder(t *testing.T) {
	folder, now := t.TempDir(), time.Now()
	header := func(created time.Time) Header {
		return Header{Position: Position{Index: 5}, Created: created}
	}
	writeSubfolder(t, folder, "a-1", header(now.Add(-time.Hour)))
	want := writeSubfolder(t, folder, "b-1", header(now))
	writeSubfolder(t, folder, "c-1", header(now.Add(-time.Minute)))
	if got, err := FindFormerSelf(folder, Founder{Node: 1}); got != want || err != nil {
		t.Errorf("finds %q, with the error %v", got, err)
	}
}

func TestFindFormerSelfInABrokenFolder(t *testing.T) {
	folder, founder := t.TempDir(), Founder{Node: 1}
	if got, err := FindFormerSelf(filepath.Join(folder, "new"), founder); got != "" || err != nil {
		t.Errorf("a missing folder has %q, with the error %v", got, err)
	}
	unreadable := filepath.Join(folder, strings.Repeat("a", 32)+"-1")
	if err := os.WriteFile(unreadable, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got, err := FindFormerSelf(unreadable, founder); got != "" || err == nil {
		t.Errorf("an unreadable folder has %q, with the error %v", got, err)
	}
	if got, err := FindFormerSelf(folder, founder); got != unreadable || err != nil {
		t.Errorf("an unreadable subfolder gives %q, with the error %v", got, err)
	}
}
