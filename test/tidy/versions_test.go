package tidy

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
)

// tableRows returns the rows of a document's table, from the header that has a prefix on.
func tableRows(t *testing.T, doc, prefix string) []string {
	lines := readLines(t, filepath.Join(root, doc))
	start := slices.IndexFunc(lines, func(line string) bool { return strings.HasPrefix(line, prefix) })
	if start < 0 {
		t.Fatalf("%s has no table that begins with %q", doc, prefix)
	}
	end := start
	for end < len(lines) && strings.HasPrefix(lines[end], "|") {
		end++
	}
	return lines[start:end]
}

// An operator who relies on a wrong row of this table cannot roll back.
func TestVersionsInTheTableOfRollbacks(t *testing.T) {
	var want []string
	for version := uint64(api.ReleasedVersion); version >= api.MinHeldVersion; version-- {
		release := "release " + api.ReleaseOf(version)
		cluster := fmt.Sprintf("has version %d (%s)", version, release)
		held := fmt.Sprint(version)
		switch version {
		case api.ClusterVersion:
			held += ", also without the flag"
		case api.PreviousVersion:
			cluster += ", or is new"
		case api.MinHeldVersion:
			cluster += ", or an older one"
		}
		want = append(want, fmt.Sprintf("| %s | %s | %s |", cluster, held, release))
	}
	want = append(want, fmt.Sprintf("| is restored from a backup | of the backup, at least %d | "+
		"that version's release |", api.MinHeldVersion))
	if got := tableRows(t, "CHANGELOG.md", "| the cluster |")[2:]; !slices.Equal(got, want) {
		t.Errorf("the rows of the table of rollbacks in CHANGELOG.md must be:\n%s",
			strings.Join(want, "\n"))
	}
}

func TestVersionsInTheTableOfFormats(t *testing.T) {
	const doc = "docs/internals/formats.md"
	rows := tableRows(t, doc, "| format |")
	for _, row := range rows {
		if strings.Count(row, "|") != strings.Count(rows[0], "|") {
			t.Fatalf("%s: this row does not have one cell for each release: %s", doc, row)
		}
	}
	releases := strings.Split(rows[0], "|")
	releaseOf := map[string]string{}
	for column, cell := range strings.Split(tableRows(t, doc, "| [cluster version]")[0], "|") {
		for version := range strings.SplitSeq(cell, ",") {
			releaseOf[strings.TrimSpace(version)] = strings.TrimSpace(releases[column])
		}
	}
	for version := uint64(1); version <= api.ClusterVersion; version++ {
		want := "the next release"
		if version <= api.ReleasedVersion {
			want = api.ReleaseOf(version)
		}
		if releaseOf[fmt.Sprint(version)] != want {
			t.Errorf("%s must list cluster version %d in a column %q", doc, version, want)
		}
	}
}

// These sentences of the manual change with each cluster version.
func TestVersionsInTheManual(t *testing.T) {
	const promises, cluster = "docs/reference/promises.md", "docs/operate/cluster.md"
	for _, c := range []struct{ doc, sentence string }{
		{promises, fmt.Sprintf("A new cluster has version %d,", api.ClusterVersion)},
		{cluster, fmt.Sprintf("then shows a `cluster_version` of %d.", api.ClusterVersion)},
		{cluster, fmt.Sprintf("Once the cluster version is %d, you cannot roll back to release %s ",
			api.ClusterVersion, api.ReleaseOf(api.PreviousVersion))},
	} {
		text := strings.Join(readLines(t, filepath.Join(root, c.doc)), " ")
		if !strings.Contains(strings.Join(strings.Fields(text), " "), c.sentence) {
			t.Errorf("%s must say %q", c.doc, c.sentence)
		}
	}
}
