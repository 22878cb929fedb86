package operations

import (
	"flag"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/drystone-store/drystone/internal/testkit/proc"
	"github.com/drystone-store/drystone/test/e2e"
)

var undoItems = flag.Int("undo.items", 10_000, "items that TestUndo deletes; ten for each key")

// TestUndo deletes a stack and a prefix of keys, and brings them back from the continuous backup in
// one pipe, while writers use the same names. No request fails, and no later write is lost.
func TestUndo(t *testing.T) {
	t.Parallel()
	const stack, writers = "shop/jobs", 3
	folder := t.TempDir()
	c := proc.Start(t, proc.Options{RESP: true,
		Flags: []string{"--backup-to", folder}})
	do := func(u *dataUser, command ...string) []string {
		reply := u.redis(command...)
		if reply.ErrorCode() != "" {
			t.Errorf("%s: %s", command[0], reply)
		}
		return reply.Texts()
	}
	u := newDataUser(t, c.WaitLeader())
	var lost, keys, wantValues, pairs []string
	for i := range *undoItems {
		if lost = append(lost, fmt.Sprint("old-", i)); i%10 == 0 {
			key := fmt.Sprint("shop/key-", i)
			keys, wantValues = append(keys, key), append(wantValues, lost[i])
			pairs = append(pairs, key, lost[i])
		}
	}
	for values := range slices.Chunk(lost, 10_000) {
		do(u, append([]string{"LPUSH", stack}, values...)...)
	}
	do(u, append([]string{"MSET", "other", "stays deleted"}, pairs...)...)
	e2e.WantExit(t, 0, "stack", "delete", stack, "--endpoints", c.Node(1).HTTP)
	do(u, append([]string{"DEL", "other"}, keys...)...)

	var pushed [writers][]string
	var writes atomic.Int64
	stop := repeatConcurrently(t, writers, func(w int) func() {
		u := newDataUser(t, c.Nodes[w])
		return func() { // each writer has a sixth of the keys
			n := len(pushed[w])
			key, value := n%(len(keys)/6)*6+w, fmt.Sprintf("new-%d-%d", w, n)
			do(u, "LPUSH", stack, value)
			do(u, "SET", keys[key], value)
			pushed[w], wantValues[key] = append(pushed[w], value), value
			writes.Add(2)
		}
	})
	subfolder, lines := e2e.AwaitWrite(t, folder, 2, "deleteStack "+stack)
	began, before := time.Now(), writes.Load()
	out, err := exec.Command("sh", "-c",
		`"$0" export "$1" --before "$2" --prefix shop/ | "$0" import --merge --endpoints "$3"`,
		proc.Binary(t), subfolder, lines[len(lines)-1][0], c.Node(3).HTTP).CombinedOutput()
	t.Logf("in %v, beside %d writes: %s", time.Since(began), writes.Load()-before, out)
	if stop(); err != nil {
		t.Fatal(err)
	}
	if kept := regexp.MustCompile(`skipped (\d+) existing`).FindSubmatch(out); kept != nil &&
		!strings.Contains(string(out), fmt.Sprintf("warning: in %s object", kept[1])) {
		t.Error("the warning does not count each key that was written again")
	}

	got := do(u, "LRANGE", stack, "0", "-1")
	slices.Reverse(got) // the left end is the top
	if len(got) != len(lost)+int(writes.Load()/2) || !slices.Equal(got[:len(lost)], lost) {
		t.Fatalf("the stack has %d items, and not the deleted ones below the new ones", len(got))
	}
	for w, want := range pushed {
		ofOthers := func(v string) bool { return !strings.HasPrefix(v, fmt.Sprint("new-", w)) }
		if !slices.Equal(slices.DeleteFunc(slices.Clone(got[len(lost):]), ofOthers), want) {
			t.Errorf("the items of writer %d are lost or out of order", w)
		}
	}
	if !slices.Equal(do(u, append([]string{"MGET"}, keys...)...), wantValues) {
		t.Error("a key has neither its last write nor, without one, its deleted value")
	}
	if !u.redis("GET", "other").Null {
		t.Error("a key outside the prefix is back")
	}
}
