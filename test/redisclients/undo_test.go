package redisclients

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/internal/testkit/slow"
)

// TestUndoFlushUnderBullMQ runs the commands of the manual.
func TestUndoFlushUnderBullMQ(t *testing.T) {
	t.Parallel()
	slow.Needs(t, "redis-cli")
	dir, backups := filepath.Join(installScripts(t), "libraries"), t.TempDir()
	undo := regexp.MustCompile(`(?m)^    index=.*flush.*\n.*drystone import$`).
		Find(must(os.ReadFile("../../docs/operate/backup.md")))
	if undo == nil {
		t.Fatal("the manual has no commands that undo a flush")
	}
	n := proc.Start(t, proc.Options{Nodes: 1, RESP: true, Flags: []string{"--backup-to", backups}}).
		WaitLeader()
	host, port, _ := net.SplitHostPort(n.RESP)
	programs := t.TempDir()
	must(0, os.Symlink(proc.Binary(t), filepath.Join(programs, "drystone")))
	runLibrary(t, dir, []string{
		"PATH=" + programs + ":" + os.Getenv("PATH"), "DRYSTONE_ENDPOINTS=" + n.HTTP,
		"folder=" + backups + "/*-1", "XDG_CACHE_HOME=" + t.TempDir(),
	}, "node", "bullmq-undo.mjs", host, port, string(undo))
}
