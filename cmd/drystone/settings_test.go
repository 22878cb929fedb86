package main

import (
	"bytes"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/command"
)

// The setting that makes room for replies can be changed when there is none.
func TestSettingsInAFullTable(t *testing.T) {
	t.Setenv("DRYSTONE_ENDPOINTS", fakeNode(t, 1, "127.0.0.1:2", "127.0.0.1:3"))
	for _, c := range []struct {
		command string
		done    bool
	}{
		{"settings set max-requests-bytes 1", true}, {"--timeout 300ms push jobs 1", false},
		{"--timeout 300ms --key mine settings set max-requests-bytes 1MiB", false},
		{"settings set max-requests-bytes 1MiB", true}, {"push jobs 1", true},
	} {
		var said bytes.Buffer
		status := command.Run(app, strings.Fields(c.command), nil, &said, &said)
		if (status == 0) != c.done {
			t.Errorf("%s: exit status %d: %s", c.command, status, said.String())
		}
	}
}
