package browser

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/drystone-store/drystone/client"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/gateway/auth"
	"github.com/drystone-store/drystone/internal/testkit/proc"
)

// When its token is revoked, the page shows none of the data that it has read.
func TestTokenRevokedHidesData(t *testing.T) {
	t.Parallel()
	tokens := filepath.Join(t.TempDir(), "tokens")
	line := func(name string) string {
		return auth.Grant{Name: name, Role: operation.Admin}.Line(name)
	}
	save := func(lines string) { must(0, os.WriteFile(tokens, []byte(lines), 0o600))(t) }
	save(line("root") + line("first") + line("second"))
	url := proc.Start(t, proc.Options{Nodes: 1, Flags: []string{"--tokens", tokens}}).Node(1).URL()
	store := must(client.New(client.Options{Endpoints: []string{url}, Token: "root"}))(t)
	defer store.Close()
	must(store.Put(t.Context(), "salary", []byte("4711"), client.PutOptions{}))(t)
	p := open(t, url+"/#data", 1280, 800)
	isHidden := func() {
		t.Helper()
		p.wait("dialog without data", `document.querySelector("#login")?.open &&
			!document.body.innerText.includes("salary") && !document.querySelector(".editor")`)
	}

	p.connectWith("first")
	p.press(".list", "salary")
	p.enter("[name=value]", "draft")
	save(line("root") + line("second"))
	isHidden()
	p.picture("revoked.png", "")

	p.connectWith("second")
	p.view("raft")
	p.press(".tabs", "State")
	p.says("salary")
	save(line("root"))
	isHidden()
}
