package storeresp_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/base/warning"
	"github.com/drystone-store/drystone/internal/protocol/server"
	"github.com/drystone-store/drystone/internal/store/redis"
	"github.com/drystone-store/drystone/internal/testkit/warningtest"
)

func paddedScript(result, bytes int) string {
	return fmt.Sprintf("return %d --%s", result, strings.Repeat("x", bytes))
}

func TestScriptsOfReadersAreCached(t *testing.T) {
	t.Parallel()
	const get = "return redis.call('get', 'n')"
	n, digest := startSecureNode(t), redis.DigestOf([]byte(get))
	root, reader := n.logInTo("root", 0), n.logInTo("reader", 0)
	root.run("SET n 7", "+OK")
	reader.run(evalSHA(get), "-NOSCRIPT…", "SCRIPT LOAD +", "-ERR Error compiling…",
		`SCRIPT LOAD "`+get+`"; `+evalSHA(get), `"`+digest+`"; "7"`,
		"MULTI; SCRIPT EXISTS x "+digest+"; "+evalSHA(get)+"; EXEC", `+OK; …; …; [[:0 :1] "7"]`,
		eval(increment)+"; "+evalSHA(increment), "-NOPERM…; -NOPERM…", "SCRIPT FLUSH", "-NOPERM…")
	root.run(evalSHA(get), "-NOSCRIPT…", "SCRIPT EXISTS "+digest, "[:0]")
	for i := range 80 {
		reader.do("SCRIPT", "LOAD", paddedScript(i, 60_000))
		reader.run(evalSHA(paddedScript(i, 60_000)), fmt.Sprint(":", i), evalSHA(get), `"7"`)
	}
	reader.run(evalSHA(paddedScript(0, 60_000)), "-NOSCRIPT…")
	if r := reader.do("SCRIPT", "LOAD", paddedScript(0, 70_000)); r.ErrorCode() != "ERR" {
		t.Errorf("a long text gets %s", r)
	}
	root.run("SCRIPT FLUSH", "+OK")
	reader.run(evalSHA(get), "-NOSCRIPT…")
}

func TestScriptsDroppedWarning(t *testing.T) {
	t.Parallel()
	var log warningtest.Log
	c := startCluster(t, 1, func(c *server.Config) { c.Node.Logger = log.Logger() })
	r, node := c.connect(0), warningtest.InProcess(c.nodes[0].Handler(), "", &log)
	for i := range 9 {
		r.do("SCRIPT", "LOAD", paddedScript(i, 1_000_000))
	}
	warningtest.Expect(t, warning.ScriptsDropped, node)
	r.run("SCRIPT FLUSH", "+OK")
	warningtest.ExpectGone(t, warning.ScriptsDropped, node)
}
