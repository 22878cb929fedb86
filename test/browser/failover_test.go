package browser

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// trustCA returns the option with which a browser trusts a CA. Chromium reads the user's CAs from
// an NSS database in the home directory, so the browser gets a new home that has only this one.
func trustCA(t *testing.T, file string) chromedp.ExecAllocatorOption {
	t.Helper()
	home := t.TempDir()
	database := filepath.Join(home, ".pki", "nssdb")
	must(0, os.MkdirAll(database, 0o700))(t)
	for _, args := range [][]string{
		{"-N", "--empty-password"}, {"-A", "-n", "drystone", "-t", "C,,", "-i", file},
	} {
		certutil := exec.Command("certutil", append(args, "-d", "sql:"+database)...)
		if out, err := certutil.CombinedOutput(); err != nil {
			t.Fatalf("certutil, of the package libnss3-tools: %v: %s", err, out)
		}
	}
	return chromedp.Env("HOME="+home, "XDG_DATA_HOME="+home)
}

// connectWith enters a token into the page's dialog.
func (p *tab) connectWith(token string) {
	p.Helper()
	p.wait("dialog", `document.querySelector("#login")?.open`)
	p.enter("#login input", token)
	p.press("#login", "Connect")
}

// A browser that trusts only ca.pem reads and writes through another node when its own node dies.
func TestFailoverWithTLS(t *testing.T) {
	t.Parallel()
	certs := proc.NewCerts(t)
	c := proc.StartSecure(t, proc.Options{}, certs)
	store := must(client.New(client.Options{
		Endpoints: c.URLs(), TLS: certs.TLS, Token: certs.Token,
	}))(t)
	defer store.Close()
	own := c.WaitLeader()
	p := open(t, own.URL()+"/#data", 1280, 800, trustCA(t, filepath.Join(certs.Dir, "ca.pem")))
	p.connectWith(certs.Token)
	p.says("There are no keys")

	own.Kill()
	must(store.Put(t.Context(), "colour", []byte("red"), client.PutOptions{}))(t)
	p.says("via n")
	p.press(".tools", "Refresh")
	p.press(".list", "colour")
	p.wait("value", `document.querySelector("[name=value]")?.value === "red"`)
	p.enter("[name=value]", "green")
	p.press(".editor", "Save")
	p.says("The key is saved.")
	got := must(store.Get(t.Context(), "colour", client.ReadOptions{}))(t)
	if string(got.Value) != "green" {
		t.Errorf("the key holds %q, want green", got.Value)
	}
	p.captureDownload()
	p.press(".tools", "Export")
	if saved := p.downloaded(); !strings.Contains(saved, "green") {
		t.Errorf("the export lacks the new value: %s", saved)
	}
	p.view("raft")
	p.wait("events from the other node", "drystone.recording.flights.length > 0")

	// The browser does verify certificates: it refuses a node of another CA.
	foreign := proc.StartSecure(t, proc.Options{Nodes: 1}, proc.NewCerts(t)).Node(1)
	err := chromedp.Do(p.ctx, chromedp.Navigate(foreign.URL()))
	if !strings.Contains(fmt.Sprint(err), "ERR_CERT_AUTHORITY_INVALID") {
		t.Errorf("the page of a node with another CA: %v", err)
	}
}

// An export that was sent to a frozen node starts again at another one.
func TestFailoverOfExport(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{})
	must(connect(t, c.URLs()...).Put(t.Context(), "colour", []byte("red"), client.PutOptions{}))(t)
	own := c.Followers()[0]
	p := open(t, own.URL()+"/#data", 1280, 800)
	p.says("colour")
	p.captureDownload()
	own.Pause()
	p.press(".tools", "Export")
	if saved := p.downloaded(); !strings.Contains(saved, "colour") {
		t.Errorf("the export lacks the key: %s", saved)
	}
	own.Resume()
}
