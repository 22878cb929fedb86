package command

import (
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command/cli"
)

// The health check reads the command lines of other processes, which may be anything.
func FuzzServeArgs(f *testing.F) {
	for _, line := range []string{"", "serve --port 1", "--http :1", "dev -- --http", "--join serve"} {
		f.Add(line)
	}
	app := withDefaults(cli.App{Name: "drystone"})
	f.Fuzz(func(t *testing.T, line string) {
		flags := parseServeArgs(app, strings.Fields(line))
		if flags != nil && flags.Lookup("http") == nil {
			t.Errorf("%q gives the flags of another command than serve", line)
		}
	})
}
