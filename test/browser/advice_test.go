package browser

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// administer sends a request with a JSON body to a node, as a second client, and expects success.
func administer(t testing.TB, n *proc.Node, method, path, body string) {
	t.Helper()
	r := must(http.NewRequestWithContext(t.Context(), method, n.URL()+path,
		strings.NewReader(body)))(t)
	r.Header.Set("Content-Type", "application/json")
	reply := must(http.DefaultClient.Do(r))(t)
	reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		t.Fatalf("%s %s %s: %s", method, path, body, reply.Status)
	}
}

// showsAdvice waits for a warning about a subject, such as "n3", whose action contains a string.
func (p *tab) showsAdvice(subject, action string) {
	p.Helper()
	p.wait(fmt.Sprintf("advice %q for %s", action, subject), fmt.Sprintf(
		`[...document.querySelectorAll(".warnings li")].some((li) =>
			li.querySelector("b").innerText === %q && li.querySelector(".next")?.innerText.includes(%q))`,
		subject, action))
}

// showsConditions waits until one of three members has a badge, and the other two are healthy.
func (p *tab) showsConditions(id uint64, badge string) {
	p.Helper()
	want := []string{"healthy", "healthy", "healthy"}
	want[id-1] = badge
	p.wait(fmt.Sprint("badges ", want), fmt.Sprintf(
		`String([...document.querySelectorAll(".member .badge")].map((e) => e.innerText)) === %q`,
		strings.Join(want, ",")))
}

// picturesAtAllSizes saves the screen of a desktop, and of a phone that is held both ways.
func (p *tab) picturesAtAllSizes(name string) {
	p.Helper()
	for _, size := range [][2]int64{{390, 720}, {740, 360}, {p.width, p.height}} {
		p.width = size[0]
		p.height = size[1]
		p.picture(fmt.Sprintf("%s-%d.png", name, p.width), "")
	}
}

// statusPrints checks that `drystone status` gives the same advice as the page.
func statusPrints(t testing.TB, n *proc.Node, advice string) {
	t.Helper()
	status := exec.CommandContext(t.Context(), proc.Binary(t), "--endpoints", n.URL(), "status")
	if out := must(status.Output())(t); !strings.Contains(string(out), advice) {
		t.Errorf("status does not print %q:\n%s", advice, out)
	}
}

// Each warning names the member that has the problem, and gives an action.
func TestAdviceOnMembers(t *testing.T) {
	t.Parallel()
	c := proc.Start(t, proc.Options{Flags: []string{"--enable-faults"}})
	p := open(t, c.Node(1).URL()+"/#cluster", 1280, 800)
	store := connect(t, c.URLs()...)

	// A leadership transfer asks again if another client has moved the leadership.
	leader, followers := c.WaitLeader(), c.Followers()
	to, other := followers[0].ID, followers[1].ID
	p.press(fmt.Sprintf(".member:nth-child(%d)", to), "Make leader")
	p.says(fmt.Sprintf("n%d takes over from n%d.", to, leader.ID))
	must(store.TransferLeadership(t.Context(), other))(t)
	p.press("#question", fmt.Sprintf("Make n%d the leader", to))
	p.says(fmt.Sprintf("Nothing was done yet. The leader has changed from n%d to", leader.ID))
	p.press("#question", fmt.Sprintf("Make n%d the leader", to))
	p.says(fmt.Sprintf("n%d is the leader.", to))

	// A follower whose disk stalls is lagging, and its leader is healthy.
	must(store.TransferLeadership(t.Context(), 1))(t)
	administer(t, c.Node(1), "POST", "/v1/faults", `{"disk":3,"stall_ms":45000}`)
	must(connect(t, c.Node(1).URL()).Put(t.Context(), "k", []byte("v"), client.PutOptions{}))(t)
	p.showsConditions(3, "lagging")
	const lagAdvice = "Stop no other node until node 3 has caught up. Check the disk of node 3."
	p.showsAdvice("n3", lagAdvice)
	statusPrints(t, c.Node(1), lagAdvice)
	p.picturesAtAllSizes("lagging")

	c.Node(3).Kill()
	p.showsConditions(3, "no response")
	p.showsAdvice("n3", "Restart node 3 with the same flags")

	c.Node(2).Kill()
	p.showsAdvice("cluster", "Starting any one of them restores a majority.")
	p.says("No writes: too few nodes")
	p.picture("outage.png", "")
}

// A failing backup has an action, and the header warns of a disk or a quota that refuses writes.
func TestAdviceOnBackupAndQuota(t *testing.T) {
	t.Parallel()
	folder := filepath.Join(t.TempDir(), "backups")
	c := proc.Start(t, proc.Options{Flags: []string{"--backup-to", folder}})
	p := open(t, c.Followers()[0].URL()+"/#cluster", 1280, 800)
	p.header("good", tolerant)
	p.editReplies(`(body) => (body.health = "disk_full")`)
	p.showsVerdict("warn", "Disk full on n")
	p.editReplies(`() => {}`)
	p.says("ago, by n")

	store := connect(t, c.URLs()...)
	if err := os.Rename(folder, folder+".moved"); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(folder, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, key := range []string{"a", "b", "c"} {
		must(store.Put(t.Context(), key, make([]byte, 512<<10), client.PutOptions{}))(t)
	}
	p.wait("advice on the backup", `[...document.querySelectorAll(".warnings .next")].some(
		(e) => e.innerText.includes("is a writable directory"))`)
	statusPrints(t, c.Node(1), "is a writable directory")

	administer(t, c.Node(1), "PUT", "/v1/settings", `{"max_data_bytes":1048576}`)
	p.showsAdvice("all", "settings set max-data-bytes SIZE")
	p.wait("cards that refuse writes", `[...document.querySelectorAll(".member")].every(
		(e) => /at quota/.test(e.innerText) && !/available/.test(e.innerText))`)
	p.picturesAtAllSizes("quota")
	for _, view := range []string{"cluster", "raft"} { // the first polls, and the second has events
		p.view(view)
		p.wait("source of the view", fmt.Sprintf("drystone.source.polling === %t", view == "cluster"))
		p.showsVerdict("warn", "The data has reached its quota")
	}
}
