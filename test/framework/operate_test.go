package framework

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/drystone-store/drystone"
)

func TestWriteMetrics(t *testing.T) {
	app, add := newAdder(new(atomic.Int64))
	n := startAlone(t, app, t.TempDir())
	if _, err := add.Call(within(t, time.Minute), n, 1); err != nil {
		t.Fatal(err)
	}
	// Only a leader has some of the metrics, and the status can show the election a few
	// milliseconds after the first reply. Both scrapes must come after that.
	for leader := range n.Leaders(within(t, time.Minute)) {
		if leader != 0 {
			break
		}
	}
	families := func(text string) (names []string) {
		for line := range strings.Lines(text) {
			if strings.HasPrefix(line, "# TYPE ") {
				names = append(names, strings.Fields(line)[2])
			}
		}
		return names
	}
	scrape := httptest.NewRecorder()
	n.ServeHTTP(scrape, httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
	served := families(scrape.Body.String())
	want := slices.DeleteFunc(slices.Clone(served), func(name string) bool {
		return strings.HasPrefix(name, "go_") || strings.HasPrefix(name, "process_")
	})
	var text strings.Builder
	err := n.WriteMetrics(&text)
	if got := families(text.String()); err != nil || !slices.Equal(got, want) || len(got) == 0 {
		t.Errorf("wrote %v, %v\nwant %v", got, err, want)
	}
	if len(want) == len(served) {
		t.Error("/metrics lacks the metrics of the process")
	}
	n.Close()
	_, closed := io.Pipe()
	closed.Close()
	if err := n.WriteMetrics(closed); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("a failing writer: %v", err)
	}
}

func startAlone(t *testing.T, app *drystone.App[adder], dir string) *drystone.Node {
	t.Helper()
	n, err := app.Start(drystone.Options{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

func wantRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v\n  instead of %s", err, want)
	}
}

func TestRestoreFunction(t *testing.T) {
	ctx := within(t, time.Minute)
	app, add := newAdder(new(atomic.Int64))
	used := t.TempDir()
	old := startAlone(t, app, used)
	var buffer bytes.Buffer
	if err := errors.Join(errorOnly(add.Call(ctx, old, 41)), old.Backup(ctx, &buffer)); err != nil {
		t.Fatal(err)
	}
	whole := buffer.Bytes()
	wantRefusal(t, drystone.Restore(used, bytes.NewReader(whole)), "Give a new or empty directory")
	wantRefusal(t, drystone.Restore("", bytes.NewReader(whole)), "data directory")

	dir := filepath.Join(t.TempDir(), "new")
	broken := errors.New("the download failed")
	for _, at := range []int{0, 10, len(whole) / 2, len(whole) - 1} {
		wantRefusal(t, drystone.Restore(dir, bytes.NewReader(whole[:at])), "nothing was written")
		flipped := bytes.Clone(whole)
		flipped[at] ^= 1
		wantRefusal(t, drystone.Restore(dir, bytes.NewReader(flipped)), "nothing was written")
		failing := io.MultiReader(bytes.NewReader(whole[:at]), iotest.ErrReader(broken))
		err := drystone.Restore(dir, failing)
		wantRefusal(t, err, "cannot read the backup")
		if !errors.Is(err, broken) {
			t.Errorf("the reader's error is not wrapped: %v", err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("a refusal at byte %d has left the directory: %v", at, err)
		}
	}

	if err := drystone.Restore(dir, bytes.NewReader(whole)); err != nil {
		t.Fatal(err)
	}
	n := startAlone(t, app, dir)
	if sum, err := add.Call(ctx, n, 1); sum != 42 || n.Status().ClusterID == old.Status().ClusterID {
		t.Errorf("the sum is %d, %v, in cluster %s", sum, err, n.Status().ClusterID)
	}
}

// TestRecoverService has the recoveries that succeed.
func TestRecoverFunctionRefuses(t *testing.T) {
	app, add := newAdder(new(atomic.Int64))
	dir := t.TempDir()
	wantRefusal(t, drystone.Recover(dir, "x"), "is not a node's data directory")
	n := startAlone(t, app, dir)
	if _, err := add.Call(within(t, time.Minute), n, 1); err != nil {
		t.Fatal(err)
	}
	id := n.Status().ClusterID
	wantRefusal(t, drystone.Recover(dir, id), "Stop that node first")
	n.Close()
	for _, wrong := range []string{"", "x"} {
		wantRefusal(t, drystone.Recover(dir, wrong), "belongs to cluster "+id+", but clusterID is")
	}
	if got := startAlone(t, app, dir).Status().ClusterID; got != id {
		t.Errorf("the refusals have changed the cluster from %s to %s", id, got)
	}
}

func TestEmbeddedNodeServesNoProfiles(t *testing.T) {
	app, _ := newAdder(new(atomic.Int64))
	for _, h := range []http.Handler{startAlone(t, app, t.TempDir()), http.DefaultServeMux} {
		w := httptest.NewRecorder()
		h.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/debug/pprof/heap", nil))
		if w.Code != http.StatusNotFound {
			t.Errorf("%T answers with %d", h, w.Code)
		}
	}
}
