package redis

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/drystone-store/drystone/internal/core/api"
	"github.com/drystone-store/drystone/internal/core/operation"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

func TestHandlerStaysWithinThePrefixDespiteItsRow(t *testing.T) {
	copySet := func(c *call, a [][]byte) {
		c.text(a[0])
		c.replyInteger(c.replace(keyspace.Set, a[2], c.dict(keyspace.Set, a[1]).From(0)))
	}
	flags := map[string]Flags{"keyless": Writes, "misflagged": Reads}
	s := newTestStore(t)
	s.mustDo(scriptOf("call('sadd', 'my/s', 1) call('sadd', 'secret', 1, 2)"))
	x := &s.x
	for command, want := range map[string]string{
		"keyless secret my/s my/t": "-NOPERM", "keyless my/k secret my/t": "-NOPERM",
		"keyless my/k my/s secret": "-NOPERM", "misflagged my/k my/s my/t": "-ERR Write",
		"keyless my/k my/s my/t": ":1",
	} {
		a, before := bytes.Fields([]byte(command)), x.Hash()
		cmd := &Command{Flags: flags[string(a[0])]}
		r := runHandler(x, &s.ctx, copySet, Request{Command: cmd, Arguments: a[1:], Prefix: "my/"})
		changed := x.Hash() != before
		if !strings.HasPrefix(string(r.Values[0]), want) || changed != (want == ":1") {
			t.Errorf("%s: got %q, want %s; changed: %t", command, r.Values[0], want, changed)
		}
	}
}

func TestHandlersUseOnlyCheckedAccess(t *testing.T) {
	paths, _ := filepath.Glob("*.go")
	for _, path := range paths {
		source, err := os.ReadFile(path)
		if err != nil || bytes.Contains(source, []byte(".unchecked")) != strings.HasPrefix(path, "call") {
			t.Errorf("%s: only call.go may use call.unchecked (%v)", path, err)
		}
	}
}

func TestHandlerIsDeclaredByItsRow(t *testing.T) {
	take := handled(api.HandlersSince+1, "take", -3, Writes|Frees, allButLast, nil)
	rowsByName["take"] = take
	rowOperations["take"] = take.declare()
	defer delete(rowsByName, "take")
	defer delete(rowOperations, "take")
	encode := func(w Words) []byte {
		return wordsOperation.Encode(operation.AppendDatabase(nil, 3), &w)
	}
	w := Words{Prefix: "a", Command: "take", Arguments: bytes.Fields([]byte("a ab 1"))}
	encoded := encode(w)
	o := RowWriteOf(wordsOperation, encoded)
	if o.Name != "take" || o.Adds(encoded) || o.MinVersion != api.HandlersSince+1 ||
		strings.Join(o.Names(encoded), " ") != "a ab" {
		t.Errorf("the operation is %+v, on %q", o.Description, o.Names(encoded))
	}
	if w.Prefix = ""; !bytes.Equal(o.WithoutGuard(encoded), encode(w)) {
		t.Error("a retry with another prefix counts as another command")
	}
}
