package framework

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/drystone-store/drystone"
)

// A loop that does not store its position stops the node, which says why.
func TestDiskLogNeedsPositions(t *testing.T) {
	t.Parallel()
	log, err := drystone.OpenDiskLog(drystone.Options{Dir: t.TempDir()}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	go log.Propose(within(t, time.Minute), []byte("refused"))
	for e := range log.Committed() {
		if e.Restore != nil {
			e.Position()
		}
	}
	if err := log.Node().Wait(); err == nil || !strings.Contains(err.Error(), "Entry.Position") {
		t.Errorf("the node has stopped with %v", err)
	}
}

// A loop that ignores Freeze fails a backup, and its node goes on.
func TestDiskLogWithoutFreeze(t *testing.T) {
	t.Parallel()
	o := drystone.Options{Dir: t.TempDir(), Flags: []string{"--insecure-bind"}}
	log, err := drystone.OpenDiskLog(o, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	go func() {
		for e := range log.Committed() {
			e.Position()
		}
	}()
	server := httptest.NewServer(log.Node())
	defer server.Close()
	if _, err := log.Propose(within(t, time.Minute), []byte("before")); err != nil {
		t.Fatal(err)
	}
	if response, err := http.Get(server.URL + "/v1/backup"); err == nil {
		_, err = io.Copy(io.Discard, response.Body)
		if response.Body.Close(); err == nil && response.StatusCode == http.StatusOK {
			t.Error("there is a backup without the state")
		}
	}
	if _, err := log.Propose(within(t, time.Minute), []byte("after")); err != nil {
		t.Error(err)
	}
}

func TestDiskLogRefusesOtherBytes(t *testing.T) {
	_, err := drystone.OpenDiskLog(drystone.Options{Dir: t.TempDir()}, []byte("12345678"))
	if err == nil || !strings.Contains(err.Error(), "did not come from Entry.Position") {
		t.Errorf("the error is %v", err)
	}
}

// The command status and the dashboard recognize a state without a quota by these two fields.
func TestDiskLogStatusHasNoDataSize(t *testing.T) {
	inBubble(t, func(b *bubble) {
		log := follow(b.openDisk(b.options(1, 1), nil), func(e *drystone.Entry) { e.Position() })
		b.propose(log, "command", 3)
		if s := log.Node().Status(); s.Version != "log" || s.DataBytes != 0 {
			b.Errorf("the status has the version %q and %d bytes of data", s.Version, s.DataBytes)
		}
	})
}
