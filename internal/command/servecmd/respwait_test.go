package servecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/drystone-store/drystone/internal/command/nodeconfig"
	"github.com/drystone-store/drystone/internal/protocol/server"
)

func TestRESPWaitIsOnUnlessZero(t *testing.T) {
	store := *app
	store.RESP = func(server.Port) server.Protocol { return nil }
	for _, c := range []struct{ flag, variable, file, want string }{
		{want: "20s"},
		{flag: "--resp-wait 20s", want: "20s"},
		{variable: "20s", want: "20s"},
		{file: `resp-wait = "20s"`, want: "20s"},
		{flag: "--resp-wait 0", want: "0s"},
		{variable: "0", want: "0s"},
		{file: `resp-wait = 0`, want: "0s"},
		{file: `resp-wait = "0"`, want: "0s"},
		{file: `resp-wait = "0s"`, want: "0s"},
	} {
		file := filepath.Join(t.TempDir(), "node.toml")
		if err := os.WriteFile(file, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
		in := store.NodeFlags(flags)
		if err := flags.Parse(append(strings.Fields(c.flag), "--config", file)); err != nil {
			t.Fatal(err)
		}
		_, _, err := fillFlags(&store, flags, []string{"DRYSTONE_RESP_WAIT=" + c.variable})
		wait := flags.Lookup("resp-wait")
		if got := wait.Value.String(); err != nil || got != c.want {
			t.Errorf("%+v: got %s, %v", c, got, err)
		}
		in.ID, in.Dir, in.HTTP = 1, t.TempDir(), "127.0.0.1:0"
		plan, err := nodeconfig.Resolve(*in)
		if err != nil {
			t.Fatal(err)
		}
		if isSet := c.flag+c.variable+c.file != ""; plan.RESP.HasWait != isSet {
			t.Errorf("%+v: HasWait is %v", c, plan.RESP.HasWait)
		}
		if warning := nodeconfig.ZeroWarning(wait); warning != "" {
			t.Errorf("%+v: %s", c, warning)
		}
	}
}
