package devcmd

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

// A dev cluster has --resp-wait, unless its program lacks that flag or the user may have set it.
func TestDevNodeFlags(t *testing.T) {
	store := &cli.App{Name: "drystone", RESP: func(server.Port) server.Protocol { return nil }}
	for _, c := range []struct {
		app                   *cli.App
		variable, given, want string
	}{
		{store, "", "", "--resp-wait 20s"},
		{store, "", "--resp :6379", "--resp-wait 20s --resp :6379"},
		{store, "", "--resp-wait=0", "--resp-wait=0"},
		{store, "", "--config node.toml", "--config node.toml"},
		{store, "1m", "", ""},
		{&cli.App{Name: "counter"}, "", "", ""},
	} {
		t.Setenv("DRYSTONE_RESP_WAIT", c.variable)
		if got := strings.Join(devNodeFlags(c.app, strings.Fields(c.given)), " "); got != c.want {
			t.Errorf("%s with %q and the variable %q: got %q, want %q", c.app.Name, c.given, c.variable,
				got, c.want)
		}
	}
}
